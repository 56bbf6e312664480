// SPDX-License-Identifier: Apache-2.0

package modelcheck

// Result is what a search found.
type Result struct {
	// States is the number of worlds that the search met. Depth is the number of events from the
	// start to the farthest world. Complete says that there are no more worlds within the bounds.
	States, Depth int
	Complete      bool
	// Broken is the invariant that the last event of the shortest failing trace violates. It is
	// empty if no invariant was violated. Story is that trace, one line for each event.
	Broken string
	Story  string
}

// search is a breadth-first search.
type search struct {
	*model
	known  map[world]int32
	worlds []world
	parent []int32
	by     []uint32
	depth  int
}

// explore searches all worlds that can follow from start.
func (m *model) explore(start world) Result {
	s := &search{model: m, known: map[world]int32{}}
	s.addWorld(start, -1, event{})
	for from, level := 0, 1; from < len(s.worlds); from++ {
		if from == level {
			level = len(s.worlds)
			s.depth++
		}
		if m.bounds.States > 0 && len(s.worlds) >= m.bounds.States {
			return Result{States: len(s.worlds), Depth: s.depth}
		}
		if broken, last := s.tryEvents(int32(from)); broken != "" {
			return Result{
				States: len(s.worlds),
				Depth:  s.depth + 1,
				Broken: broken,
				Story:  s.tellStory(start, int32(from), last) + broken + "\n",
			}
		}
	}
	return Result{States: len(s.worlds), Depth: s.depth, Complete: true}
}

// tryEvents plays every event that may happen next in a world.
func (s *search) tryEvents(from int32) (broken string, last event) {
	here := s.worlds[from]
	s.forEachEvent(&here, func(e event) {
		if broken != "" {
			return
		}
		w := here
		if _, bad := s.playEvent(&w, e); bad != "" {
			broken, last = bad, e
			return
		}
		s.addWorld(w, from, e)
	})
	return broken, last
}

// addWorld adds a world, if the search has not met it before.
func (s *search) addWorld(w world, parent int32, by event) {
	if _, ok := s.known[w]; ok {
		return
	}
	s.known[w] = int32(len(s.worlds))
	s.worlds, s.parent, s.by = append(s.worlds, w), append(s.parent, parent), append(s.by, by.pack())
}
