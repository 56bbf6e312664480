// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"slices"
	"strings"
)

// Counterpart is a row of a table: a command, an option or a REST call of Patroni, and what does
// the same in pgvigil.
type Counterpart struct {
	// Name is a command of patronictl, such as "list", or a REST call, such as "GET /primary". An
	// option follows its command, with all its spellings: "list --extended -e". An option without a
	// command belongs to several commands.
	Name string
	// Answer is Yes if the same words work in pgvigil.
	Answer Answer
	// Text says what to use in pgvigil, in sentences.
	Text string
}

// Hint returns the text for messages.
func (c *Counterpart) Hint() string { return withoutMarks(c.Text) }

// FindCommand returns the row of a command of patronictl, or nil if there is none.
func FindCommand(name string) *Counterpart {
	return find(Commands(), func(c Counterpart) bool { return c.Name == name })
}

// FindOption returns the row of an option of patronictl, such as "-e", or nil if there is none.
func FindOption(command, option string) *Counterpart {
	for _, owner := range []string{command, ""} {
		row := find(Commands(), func(c Counterpart) bool {
			name, options := c.split()
			return name == owner && slices.Contains(options, option)
		})
		if row != nil {
			return row
		}
	}
	return nil
}

func find(table []Counterpart, fits func(Counterpart) bool) *Counterpart {
	if i := slices.IndexFunc(table, fits); i >= 0 {
		return &table[i]
	}
	return nil
}

// split returns the command and the spellings of the option.
func (c *Counterpart) split() (command string, options []string) {
	words := strings.Fields(c.Name)
	if !strings.HasPrefix(words[0], "-") {
		return words[0], words[1:]
	}
	return "", words
}

// ClusterName is the row of the argument CLUSTER_NAME in Commands.
const ClusterName = "CLUSTER_NAME"

// Commands returns the commands and options of patronictl.
func Commands() []Counterpart {
	return slices.Concat(generalOptions(), lookingCommands(), changingCommands(), settingCommands(), siteCommands())
}

func generalOptions() []Counterpart {
	return []Counterpart{
		{ClusterName, Differently, "Leave out the name of the cluster. pgvigil asks the cluster of this host, or the cluster " +
			"of the supervisor that you name with `--endpoint`."},
		{"--config-file -c", Differently, "`--config` names a configuration of pgvigil. On a host of the cluster, pgvigil " +
			"needs no such option."},
		{"--dcs-url --dcs -d", Differently, "pgvigil asks a supervisor, and not the DCS. `--endpoint` names the supervisor."},
		{"--insecure", Yes, ""},
		{"-k", Differently, "Write `--insecure`."},
		{"--force", Yes, "In pgvigil, this option is `--yes`."},
		{"--format -f", Differently, "Write `-o json`, `-o yaml` or `-o table`."},
		{"--group", No, "pgvigil does not know Citus."},
	}
}

func lookingCommands() []Counterpart {
	const connect = "Let libpq find the primary: `psql 'host=A,B,C target_session_attrs=read-write'`. " +
		"`pgvigil list` shows the hosts."
	return []Counterpart{
		{"list", Yes, ""},
		{"list --extended -e", Differently, "Write `pgvigil list -o wide`."},
		{"list --timestamp -t", No, "Run `date` before."},
		{"list --watch -w", Differently, "Write `pgvigil list -w -n 5s`. Without `-n`, the interval is two seconds."},
		{"list -W", Differently, "Write `pgvigil list -w`."},
		{"topology", Yes, "This is the same as `pgvigil list`, because all standbys follow the leader."},
		{"topology --watch -w", Differently, "Write `pgvigil list -w -n 5s`. Without `-n`, the interval is two seconds."},
		{"topology -W", Differently, "Write `pgvigil list -w`."},
		{"history", Yes, ""},
		{"version", Yes, "For the versions of the members, write `pgvigil list -o wide`."},
		{"dsn", Differently, connect},
		{"dsn --role -r --member -m", Differently, "With `target_session_attrs=standby`, libpq finds a standby."},
		{"query", Differently, connect},
		{"query --command -c --file -f --dbname -d --username -U --password --format --delimiter", Differently,
			"`psql` has such options, too."},
		{"query --role -r --member -m", Differently, "With `target_session_attrs=standby`, libpq finds a standby."},
		{"query --watch -w -W", Differently, "`psql` has the command `\\watch`."},
	}
}

func changingCommands() []Counterpart {
	return []Counterpart{
		{"switchover", Yes, ""},
		{"switchover --leader --primary", Yes, "In pgvigil, this option is `--leader`."},
		{"switchover --candidate", Yes, ""},
		{"switchover --scheduled", Yes, "In pgvigil, this option is `--at`."},
		{"failover", Yes, ""},
		{"failover --candidate", Yes, ""},
		{"restart", Differently, "`pgvigil restart MEMBER`. For the primary, this includes a switchover, unless you add " +
			"`--in-place`. For all members, write `pgvigil restart --all`."},
		{"restart --pending", Yes, ""},
		{"restart --scheduled", Yes, "In pgvigil, this option is `--at`."},
		{"restart --role -r --any", Differently, "Name the members: `pgvigil restart MEMBER`."},
		{"restart --pg-version", Differently, "Name the members: `pgvigil restart MEMBER`. `pgvigil list -o wide` shows their " +
			"versions of PostgreSQL."},
		{"restart --timeout", Differently, "This is how long the command waits, such as `--timeout 10m`. A leader hands over " +
			"before its PostgreSQL restarts."},
		{"reinit", Yes, "Name one member."},
		{"reinit --from-leader", Differently, "Write `pgvigil reinit MEMBER --from LEADER`."},
		{"reinit --wait", Yes, "pgvigil always waits, unless you write `--wait=false`."},
		{"flush", Differently, "Write `pgvigil cancel`, or `pgvigil cancel ID`. `pgvigil operations` shows the IDs."},
		{"flush --role -r", Differently, "Write `pgvigil cancel ID`."},
		{"pause", Yes, ""},
		{"resume", Yes, ""},
		{"pause --wait", Differently, "Leave it out: the members watch the DCS, and learn of the pause at once."},
		{"resume --wait", Differently, "Leave it out: the members watch the DCS, and learn of the end of the pause at once."},
		{"remove", Differently, "`pgvigil dismantle` ends the work of pgvigil for the whole cluster. To remove one member, " +
			"write `pgvigil forget MEMBER`."},
	}
}

func settingCommands() []Counterpart {
	const set = "Write `pgvigil set postgres.parameters.work_mem=64MB`."
	return []Counterpart{
		{"edit-config", Differently, "`pgvigil settings edit` changes the PostgreSQL parameters of the whole cluster. All other " +
			"settings are in the configuration file of each host: change the file, and run `systemctl reload pgvigil`."},
		{"edit-config --set -s --pg -p", Differently, set},
		{"edit-config --apply --replace", Differently, set + " The command accepts several parameters."},
		{"edit-config --quiet -q", No, "pgvigil always shows the changes."},
		{"show-config", Differently, "`pgvigil settings` shows the PostgreSQL parameters of the whole cluster. `pgvigil config " +
			"show` shows the configuration file of this host."},
		{"reload", Differently, "Run `systemctl reload pgvigil` on the host of the member. The supervisor then reads its " +
			"configuration file again, and reloads PostgreSQL."},
		{"reload --role -r", Differently, "Run `systemctl reload pgvigil` on the hosts that you choose."},
	}
}

func siteCommands() []Counterpart {
	const why = "pgvigil has no standby clusters."
	return []Counterpart{
		{"demote-cluster", No, why},
		{"demote-cluster --host --port --restore-command --primary-slot-name", No, why},
		{"promote-cluster", No, why},
	}
}
