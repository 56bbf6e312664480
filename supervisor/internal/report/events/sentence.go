// SPDX-License-Identifier: Apache-2.0

package events

import (
	"cmp"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Sentence describes an event that one or more members recorded. The argument contains their names,
// such as "n2 and n3".
func (e Event) Sentence(members string) string {
	about := cmp.Or(e.About, "the leader")
	switch e.Kind {
	case LeaderSilent:
		return fmt.Sprintf("%s received the last sign of life from %s.", members, about)
	case LeaderSuspected:
		if text, known := suspicions[e.Detail]; known {
			return members + " " + fmt.Sprintf(text, about)
		}
	case LeaseExpired:
		return fmt.Sprintf("%s saw that %s had not renewed its leadership in time.", members, about)
	case LeaderBack:
		return fmt.Sprintf("%s saw that %s worked again.", members, about)
	case Voted:
		return fmt.Sprintf("%s stopped receiving WAL from %s, and voted to replace %[2]s.", members, about)
	case DCSLost:
		return fmt.Sprintf("%s received the last answer of the DCS.", members)
	case DCSBack:
		return fmt.Sprintf("%s reached the DCS again.", members)
	case PrimaryStopping:
		return fmt.Sprintf("The supervisor of %s began to shut PostgreSQL down.", members)
	case PrimaryCrashed:
		if e.Detail == ShutDown {
			return fmt.Sprintf("Somebody shut PostgreSQL on %s down. It was not the supervisor.", members)
		}
		return fmt.Sprintf("PostgreSQL on %s ended by itself.", members)
	case PrimaryKilled:
		return fmt.Sprintf("%s killed PostgreSQL on %s%s.", killer(e.Detail), members, killedBecause[cluster.RuleID(e.Detail)])
	case GaveUp:
		if e.Detail == string(cluster.CauseCrash) { // or somebody has shut PostgreSQL down
			return fmt.Sprintf("%s gave up the leadership, because PostgreSQL there had ended.", about)
		}
		return fmt.Sprintf("%s gave up the leadership. Cause: %s.", about, cmp.Or(e.Detail, "not known"))
	case HostRestarted:
		return fmt.Sprintf("The host of %s was restarted.", members)
	case TookOver:
		return fmt.Sprintf("%s took over%s.", members, tookOverBecause[cluster.RuleID(e.Detail)])
	case FellShort:
		return fmt.Sprintf("PostgreSQL on %s could not replay all WAL that %[1]s had received.", members)
	case Opened:
		return fmt.Sprintf("PostgreSQL on %s accepted writes.", members)
	case Routed:
		return fmt.Sprintf("The routers on %s learned that %s is the primary.", members, about)
	case PoolersResumed:
		return fmt.Sprintf("The poolers let transactions continue on %s.", about)
	case CameBack:
		if text, known := returns[e.Detail]; known {
			return fmt.Sprintf(text, members)
		}
	case Rewinding:
		if e.Bytes == 0 {
			return fmt.Sprintf("%s began to check whether its data fits the history of %s, and to rewind it if not.", members, about)
		}
		return fmt.Sprintf("%s began to rewind its data, because it had WAL that %s never had.", members, about)
	case KeptData:
		return fmt.Sprintf("%s kept its data, because a former primary had lost WAL that %[1]s had received.", members)
	case Copying:
		return fmt.Sprintf("%s began to copy the data of another member.", members)
	case Follows:
		return fmt.Sprintf("%s received WAL from %s.", members, about)
	}
	return e.Text // a newer version recorded the event, or the sentence has a part that only the member knew
}

// suspicions contains the sentence for each reason to suspect a leader, without its subject.
var suspicions = map[string]string{
	Silent:        "suspected that %s was lost: neither its supervisor nor its PostgreSQL answered.",
	RestartedHost: "saw that the host of %s had been restarted.",
	NoSupervisor:  "saw that the supervisor of %s had ended.",
	HangingDisk:   "learned that PostgreSQL on %s waited for its disk.",
	NoPostgres:    "learned that PostgreSQL on %s had ended.",
	ReachesNobody: "learned that %s reached no other member.",
}

// returns contains the sentence for each way in which a member can come back.
var returns = map[string]string{
	"":            "The supervisor of %s ran again.",
	RestartedHost: "The host of %s ran again.",
	Reconnected:   "%s reached the DCS again.",
}

// killer returns who killed a PostgreSQL.
func killer(detail string) string {
	if detail == KilledByDeadman {
		return "The deadman"
	}
	return "The supervisor"
}

// killedBecause contains the reason for each rule by which a supervisor kills its primary.
var killedBecause = map[cluster.RuleID]string{
	KilledByDeadman: ", because the supervisor did not postpone the deadman",
	"P-007":         ", because it reached no member and no DCS",
	"F-010":         ", because the supervisor could not renew the leadership in time",
	"F-048":         ", because PostgreSQL ran without a leadership",
	"F-050":         ", because another member was the leader",
	"P-010":         ", because PostgreSQL did not answer",
	"P-017":         ", because the promotion did not end",
	"P-110":         ", because the promotion failed again and again",
}

// tookOverBecause contains the reason for each rule by which a member takes over.
var tookOverBecause = map[cluster.RuleID]string{
	"R-260": ", because enough members had voted and no voter had more WAL",
	"R-160": ", because the last leader had given up and all of its WAL was there",
	"V-190": ", because the last leader had given up and all of its WAL was there",
	"V-240": ", because no other candidate had more WAL",
	"V-170": ", because an operator had named this member",
	"R-130": ", because an operator had named this member and accepted the loss of commits",
	"M-070": ", because an operator had named this member and accepted the loss of commits",
	"V-140": " and created the database cluster",
	"F-030": " and adopted the running primary",
	"P-012": " again, because the DCS had lost the records of the cluster",
	"F-023": " again, because the DCS had lost the records of the cluster",
	"M-110": ", because all members were back and no member had more WAL",
}
