// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"fmt"
	"math"
	"time"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

func bootstrapToWire(a core.Action) *pluginv1.BootstrapRequest {
	return &pluginv1.BootstrapRequest{Epoch: uint64(a.Epoch)}
}

func cloneToWire(a core.Action) *pluginv1.CloneRequest {
	return &pluginv1.CloneRequest{Epoch: uint64(a.Epoch), Source: peerToWire(a.Peer), Replace: a.Replace}
}

func startToWire(a core.Action) *pluginv1.StartRequest {
	return &pluginv1.StartRequest{
		Epoch:                   uint64(a.Epoch),
		Upstream:                peerToWire(a.Peer),
		SynchronousStandbyNames: a.Sync.String(),
		Leads:                   a.Leads,
	}
}

func stopToWire(a core.Action) *pluginv1.PostgresStopRequest {
	return &pluginv1.PostgresStopRequest{
		Epoch: uint64(a.Epoch), PatienceNs: int64(a.Patience),
		ReplacementSource: peerToWire(a.Peer), ReplacementRequested: a.Replace,
	}
}

// promoteToWire does not change the timeline of the action. On both sides the number is a limit:
// the new timeline must be higher.
func promoteToWire(a core.Action) *pluginv1.PromoteRequest {
	return &pluginv1.PromoteRequest{
		Epoch: uint64(a.Epoch), MinTimeline: uint32(a.Timeline),
		Members: a.Members, SynchronousStandbyNames: a.Sync.String(),
		ClaimedLsn: uint64(a.Elected.LSN), ClaimedTimeline: uint32(a.Elected.Timeline),
	}
}

func rewindToWire(a core.Action) *pluginv1.RewindRequest {
	return &pluginv1.RewindRequest{Epoch: uint64(a.Epoch), Source: peerToWire(a.Peer)}
}

func checkpointToWire(a core.Action) *pluginv1.CheckpointRequest {
	return &pluginv1.CheckpointRequest{Epoch: uint64(a.Epoch)}
}

func followToWire(a core.Action) *pluginv1.FollowRequest {
	return &pluginv1.FollowRequest{Epoch: uint64(a.Epoch), Upstream: peerToWire(a.Peer)}
}

func detachToWire(a core.Action) *pluginv1.DetachRequest {
	return &pluginv1.DetachRequest{Epoch: uint64(a.Epoch)}
}

func readDetached(r *pluginv1.DetachResponse, into *callResult) {
	into.received = cluster.Position{Timeline: cluster.Timeline(r.GetTimeline()), LSN: cluster.LSN(r.GetLsn())}
	into.note = fmt.Sprintf("detached at %s on timeline %d", into.received.LSN, into.received.Timeline)
}

func applyToWire(a core.Action) *pluginv1.ApplyRequest {
	return &pluginv1.ApplyRequest{
		Epoch: uint64(a.Epoch), Members: a.Members, SynchronousStandbyNames: a.Sync.String(), Settle: a.Settle,
	}
}

// peerToWire converts a peer. It returns nil if there is no peer.
func peerToWire(p *core.Peer) *pluginv1.Peer {
	if p == nil {
		return nil
	}
	return &pluginv1.Peer{Name: p.Name, Host: p.Host, Port: uint32(p.Port), StreamOnly: p.StreamOnly}
}

func jobFromWire(a core.Action, p *pluginv1.Progress) core.Job {
	return core.Job{Kind: a.Kind, Epoch: a.Epoch, Phase: p.GetPhase(), Done: p.GetDoneBytes(), Total: p.GetTotalBytes()}
}

func postgresFromWire(r *pluginv1.ObserveResponse) (core.Postgres, error) {
	status, err := statusFromWire(r.GetStatus())
	if err != nil {
		return core.Postgres{}, err
	}
	role, err := roleFromWire(r.GetRole())
	if err != nil {
		return core.Postgres{}, err
	}
	receiver, err := receiverFromWire(r.GetReceiver())
	if err != nil {
		return core.Postgres{}, err
	}
	return core.Postgres{
		At:             cluster.Instant(r.GetSampledAtBoottimeNs()),
		Status:         status,
		Role:           role,
		Message:        r.GetMessage(),
		Empty:          r.GetEmpty(),
		HalfRewound:    r.GetHalfRewound(),
		SystemID:       r.GetSystemIdentifier(),
		Timeline:       cluster.Timeline(r.GetTimeline()),
		LSN:            cluster.LSN(r.GetLsn()),
		Received:       cluster.LSN(r.GetReceivedLsn()),
		Replayed:       cluster.LSN(r.GetReplayedLsn()),
		Receiver:       receiver,
		Senders:        sendersFromWire(r.GetSenders()),
		PostmasterPID:  int(r.GetPostmasterPid()),
		StartedUnix:    r.GetPostmasterStartUnix(),
		ServerVersion:  r.GetServerVersion(),
		PendingRestart: r.GetPendingRestart(),
		Launched:       r.GetLaunched(),
		DataDir:        r.GetDataDir(),
		Upstream:       r.GetUpstream(),
		Restores:       r.GetRestores(),
		Closed:         r.GetClosed(),
		Lowers:         r.GetLowers(),
		SettingsTooLow: r.GetSettingsTooLow(),
		Stalled:        r.GetStalled(),
		FellShort:      r.GetFellShort(),
		Confirmed:      cluster.LSN(r.GetConfirmedLsn()),
		Namesake:       cluster.LSN(r.GetNamesakeLsn()),
		WorkDone:       r.GetWorkDone(),
		Warnings:       r.GetWarnings(),
		Advice:         r.GetAdvice(),
		Checkpointed:   r.GetCheckpointed(),
		Slots:          r.GetSlots(),
		SyncNames:      r.GetSynchronousStandbyNames(),
		SyncSettled:    r.GetSyncSettled(),
		SyncBarrier:    cluster.LSN(r.GetSyncBarrierLsn()),
		ReplayPaused:   r.GetReplayPaused(),
		ReplayedAtUnix: r.GetReplayedAtUnixNs() / int64(time.Second),
	}, nil
}

func receiverFromWire(r *pluginv1.Receiver) (*core.Receiver, error) {
	if r == nil {
		return nil, nil
	}
	if r.GetPort() > math.MaxUint16 {
		return nil, fmt.Errorf("wal receiver is connected to port %d", r.GetPort())
	}
	return &core.Receiver{
		Status: r.GetStatus(), Host: r.GetHost(), Port: uint16(r.GetPort()),
		Silence: cluster.Span(r.GetSilenceNs()), Slot: r.GetSlot(), End: cluster.LSN(r.GetEndLsn()),
	}, nil
}

func sendersFromWire(list []*pluginv1.Sender) []core.Sender {
	var senders []core.Sender
	for _, s := range list {
		senders = append(senders, core.Sender{
			Member: s.GetMember(), State: s.GetState(), SyncState: s.GetSyncState(),
			Sent: cluster.LSN(s.GetSentLsn()), Write: cluster.LSN(s.GetWriteLsn()),
			Flush: cluster.LSN(s.GetFlushLsn()), Replay: cluster.LSN(s.GetReplayLsn()),
		})
	}
	return senders
}

func statusFromWire(s pluginv1.Status) (cluster.Status, error) {
	switch s {
	case pluginv1.Status_STATUS_ABSENT:
		return cluster.StatusAbsent, nil
	case pluginv1.Status_STATUS_UNUSABLE:
		return cluster.StatusUnusable, nil
	case pluginv1.Status_STATUS_STOPPED:
		return cluster.StatusStopped, nil
	case pluginv1.Status_STATUS_CRASHED:
		return cluster.StatusCrashed, nil
	case pluginv1.Status_STATUS_STARTING:
		return cluster.StatusStarting, nil
	case pluginv1.Status_STATUS_RUNNING:
		return cluster.StatusRunning, nil
	case pluginv1.Status_STATUS_STOPPING:
		return cluster.StatusStopping, nil
	case pluginv1.Status_STATUS_HUNG:
		return cluster.StatusHung, nil
	}
	return "", unknownEnum(s)
}

func roleFromWire(r pluginv1.Role) (cluster.Role, error) {
	switch r {
	case pluginv1.Role_ROLE_UNKNOWN:
		return cluster.RoleUnknown, nil
	case pluginv1.Role_ROLE_PRIMARY:
		return cluster.RolePrimary, nil
	case pluginv1.Role_ROLE_STANDBY:
		return cluster.RoleStandby, nil
	}
	return "", unknownEnum(r)
}
