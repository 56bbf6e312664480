// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// pauses are the times before each tickle of a connection. The client must first learn the new
// holder's MAC address. Keepalived announces it at once, but an announcement can get lost.
var pauses = [...]time.Duration{
	10 * time.Millisecond, 40 * time.Millisecond, 100 * time.Millisecond, 150 * time.Millisecond,
	250 * time.Millisecond, 250 * time.Millisecond, 300 * time.Millisecond,
	time.Second, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 20 * time.Second, 20 * time.Second,
}

const (
	// blindTickles is the number of tickles that a holder sends before any host has connected to
	// it. A host that is cut off takes the address, too. When the cut heals, its tickles could draw
	// clients away from the real holder.
	blindTickles = 7
	// burst is the number of connections that get a tickle before the holder does other work.
	burst = 256
	// The followers get a whole list after listEvery, or after listAfter more new connections than
	// the last list had. Only a whole list makes them forget closed connections.
	listEvery = 30 * time.Second
	listAfter = 1024
	// listSoon is the time after which a whole list makes the followers forget new orphans.
	listSoon = 2 * time.Second
)

// orphan is a connection of an earlier holder whose client may still wait.
type orphan struct {
	serial  uint32
	tickles int
	due     time.Time
}

// holder is the state of a host while it has the address. One goroutine uses it.
type holder struct {
	*Helper
	capture *capture
	sender  *sender
	// own contains the connections of this host, and some that were closed since the last list.
	own        table
	lastSerial uint32
	// untilList is the number of new connections after which a whole list is due.
	untilList int
	orphans   map[connection]*orphan
	nextRound *time.Timer
	nextList  *time.Timer
	// reached says that another host has connected since this host got the address.
	reached    bool
	complained bool
	followers  []*joiner
}

// hold tickles the connections of earlier holders, and tells the followers the connections of this
// host, until the context ends.
func (h *Helper) hold(ctx context.Context) error {
	o := &holder{
		Helper: h, own: h.known, lastSerial: rand.Uint32(),
		orphans: map[connection]*orphan{}, nextRound: time.NewTimer(pauses[0]), nextList: time.NewTimer(listEvery),
	}
	var err error
	if o.sender, err = openSender(h.Address); err != nil {
		return err
	}
	defer o.sender.close()
	// The capture begins before the first list, so that no connection falls between them. A
	// connection that has survived a short loss of the address keeps its serial number.
	if o.capture, err = openCapture(ctx, h.Address); err != nil {
		return err
	}
	defer o.capture.close()
	if _, err := o.listOwn(); err != nil {
		return err
	}
	o.adopt(h.known)
	h.known, o.reached = nil, len(o.own) > 0
	h.Log.Info("this host has the address", "old_connections", len(o.orphans))
	h.holds.Store(true)
	defer func() {
		o.readCapture()
		h.known = o.allConnections()
		for _, j := range o.followers {
			j.drop()
		}
	}()
	return o.work(ctx)
}

func (o *holder) work(ctx context.Context) (err error) {
	for err == nil {
		o.count.Store(int64(len(o.own)))
		select {
		case <-ctx.Done():
			return nil
		case <-o.capture.ready:
			if o.readCapture(); o.untilList < 0 {
				err = o.tellList()
			}
		case <-o.nextList.C:
			err = o.tellList()
		case j := <-o.joined:
			err = o.welcome(j)
		case <-o.nextRound.C:
			o.tickleOrphans()
		}
	}
	return err
}

// listOwn asks the kernel for the connections of this host, and returns their sockets.
func (o *holder) listOwn() ([]socket, error) {
	sockets, err := listSockets(o.Address, openStates)
	if err != nil {
		return nil, err
	}
	own := make(table, len(sockets))
	for _, s := range sockets {
		if s.clientAddress() == o.Address {
			continue // both ends are on this host
		}
		serial, has := o.own[s.connection]
		if !has {
			serial = o.newSerial()
		}
		own.add(s.connection, serial)
		delete(o.orphans, s.connection)
	}
	o.own, o.untilList = own, len(own)+listAfter
	o.readCapture()
	return sockets, nil
}

func (o *holder) newSerial() uint32 {
	o.lastSerial++
	return o.lastSerial
}

// readCapture tells the followers the new connections, and notes which orphans got their reset.
func (o *holder) readCapture() {
	opened := table{}
	o.capture.read(func(c connection) {
		if c.clientAddress() == o.Address {
			return
		}
		opened.add(c, o.newSerial())
		o.own.add(c, o.lastSerial)
		delete(o.orphans, c)
		o.untilList--
		o.reached = true
	}, func(c connection) {
		if old := o.orphans[c]; old != nil {
			o.reset.add(c, old.serial)
			// One last tickle follows, because the reset can get lost.
			old.tickles, old.due = len(pauses)-1, time.Now().Add(longestPause)
			o.reached = true
		}
	})
	if len(opened) > 0 {
		o.tell(newMessage(kindOpened, opened))
	}
}

func (o *holder) tell(m message) {
	o.followers = slices.DeleteFunc(o.followers, func(j *joiner) bool { return !j.tell(m) })
}

func (o *holder) tellList() error {
	if _, err := o.listOwn(); err != nil {
		return err
	}
	all := o.allConnections()
	o.tell(newMessage(kindList, all))
	if len(all) > len(o.own) && o.reached {
		o.nextList.Reset(listSoon)
	} else {
		o.nextList.Reset(listEvery)
	}
	return nil
}

// allConnections returns the connections that the next holder would have to tickle. It leaves out
// the orphans that have had their chance. Otherwise the list would grow with every move.
func (o *holder) allConnections() table {
	all := maps.Clone(o.own)
	for c, old := range o.orphans {
		if old.tickles < blindTickles || !o.reached {
			all.add(c, old.serial)
		}
	}
	return all
}

// welcome takes over what a new follower knows, and sends it a whole list.
func (o *holder) welcome(j *joiner) error {
	sockets, err := o.listOwn()
	if err != nil {
		return err
	}
	// The follower had the address at the same time as this host, and has reset these clients. The
	// sockets here would stay open, and their sessions would keep their locks.
	dead := slices.DeleteFunc(sockets, func(s socket) bool {
		serial, wasReset := j.reset[s.connection]
		return !wasReset || serial != o.own[s.connection]
	})
	if len(dead) > 0 {
		if err := destroySockets(dead); err != nil {
			o.Log.Warn("sockets whose clients another holder has reset stay open", "error", err)
		} else {
			o.Log.Info("closed the sockets whose clients another holder has reset", "sockets", len(dead))
		}
	}
	o.adopt(j.known)
	j.known, j.reset, o.reached = nil, nil, true
	o.followers = append(o.followers, j)
	j.tell(newMessage(kindList, o.allConnections()))
	return nil
}

// adopt begins to tickle those of the connections that this host does not have.
func (o *holder) adopt(connections table) {
	due := time.Now().Add(pauses[0])
	for c, serial := range connections {
		_, lives := o.own[c]
		client := c.clientAddress()
		if lives || client == o.Address || client.Is4() != o.Address.Is4() || !client.IsGlobalUnicast() {
			continue
		}
		if earlier, wasReset := o.reset[c]; wasReset && earlier == serial && o.orphans[c] != nil {
			continue // only the last tickle is left
		}
		if o.orphans[c] != nil || len(o.orphans) < maxConnections {
			o.orphans[c] = &orphan{serial: serial, due: due}
		}
	}
	o.nextRound.Reset(pauses[0])
	if len(o.orphans) > 0 {
		o.nextList.Reset(listSoon)
		o.removeLingering()
	}
}

// removeLingering removes closed connections of this host that had the same ports as an orphan. For a
// minute, the kernel would answer the orphan's client for the closed connection, and send no reset.
func (o *holder) removeLingering() {
	sockets, err := listSockets(o.Address, lingeringStates)
	if err == nil {
		err = destroySockets(slices.DeleteFunc(sockets, func(s socket) bool { return o.orphans[s.connection] == nil }))
	}
	if err != nil {
		// Older kernels cannot do this. It is no warning, because most of these orphans are closed, too.
		o.Log.Debug("closed connections not removed", "error", err)
	}
}

// tickleOrphans sends a burst of the tickles that are due, and sets the timer for the next ones.
func (o *holder) tickleOrphans() {
	o.readCapture() // a client may have used the port of an orphan again
	if holds, _ := hasAddress(o.Address); !holds {
		o.nextRound.Reset(longestPause)
		return
	}
	now, sent := time.Now(), 0
	// A reset makes the last tickle due earlier, so the timer never sleeps long.
	next := now.Add(longestPause)
	for c, old := range o.orphans {
		if old.tickles >= blindTickles && !o.reached {
			continue
		}
		if !old.due.After(now) && sent < burst {
			sent++
			if err := o.sender.tickle(c); err != nil && !o.complained {
				o.complained = true
				o.Log.Warn("a tickle could not be sent", "error", err)
			}
			if old.tickles++; old.tickles == len(pauses) {
				delete(o.orphans, c)
				continue
			}
			old.due = now.Add(pauses[old.tickles])
		}
		if old.due.Before(next) {
			next = old.due
		}
	}
	if len(o.orphans) > 0 {
		o.nextRound.Reset(time.Until(next))
	}
}
