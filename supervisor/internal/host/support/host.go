// SPDX-License-Identifier: Apache-2.0

package support

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/secrets"
)

// fact is something about the host. Its text is the output of commands.
type fact struct {
	path, about string
	commands    []string
}

func hostFacts() []fact {
	const names = " pgvigil* postgresql* pgbackrest* barman* wal-g* patroni* etcd* haproxy* keepalived* pgbouncer*" +
		" systemd libc6 glibc libssl* openssl linux-image* kernel"
	packages := "dpkg-query --show" + names
	if _, err := exec.LookPath("dpkg-query"); err != nil {
		packages = "rpm --query --all" + names
	}
	const properties = "Id,ActiveState,SubState,Result,NRestarts,ExecMainStatus,StateChangeTimestamp,UnitFileState," +
		"MemoryCurrent,MemoryPeak,TasksCurrent,FragmentPath,DropInPaths,StatusText"
	return []fact{
		{"host/system.txt", "kernel, distribution, uptime and clock", []string{
			"uname -srvm", "cat /etc/os-release", "uptime", "timedatectl show", "systemd-detect-virt",
		}},
		{"host/memory.txt", "memory, and what waits for memory, processors and disks", []string{
			"cat /proc/meminfo", "cat /proc/pressure/cpu /proc/pressure/io /proc/pressure/memory",
		}},
		{"host/processes.txt", "names of the processes, and what they wait for", []string{
			"ps -eo pid,ppid,user,stat,wchan:24,etime,time,rss,comm",
		}},
		{"host/disks.txt", "disks and file systems", []string{"df -PT", "df -Pi", "lsblk", "cat /proc/mounts"}},
		{"host/packages.txt", "versions of the installed packages", []string{packages}},
		{"host/units.txt", "systemd units of pgvigil and PostgreSQL, and units that have failed", []string{
			"systemctl show --property=" + properties + " pgvigil* postgresql*", "systemctl cat pgvigil*", "systemctl --failed --no-pager",
		}},
	}
}

// AddHost adds facts about this host.
func (a *Archive) AddHost(ctx context.Context) {
	for _, f := range hostFacts() {
		var all strings.Builder
		var missing error
		for _, command := range f.commands {
			text, err := run(ctx, strings.Fields(command)...)
			if text == "" {
				missing = cmp.Or(missing, err)
				continue
			}
			fmt.Fprintf(&all, "$ %s\n%s\n", command, text)
		}
		a.Add(f.path, f.about, hideInUnits(all.String()), missing)
	}
}

var (
	unitComment = regexp.MustCompile(`(?m)^\s*[#;].*\n`)
	// unitFile matches the comment with which systemctl cat begins each file.
	unitFile = regexp.MustCompile(`^# /\S+\n$`)
	// unitSetting matches the settings of a unit file that may contain a secret, with all their lines.
	unitSetting = regexp.MustCompile(`(?m)^(\s*(Environment|SetCredential|SetCredentialEncrypted|Exec\w+)=)((?:[^\\\n]|\\.|\\\n)*)$`)
)

func hideInUnits(text string) string {
	text = unitComment.ReplaceAllStringFunc(text, func(comment string) string {
		if unitFile.MatchString(comment) {
			return comment
		}
		return ""
	})
	return unitSetting.ReplaceAllStringFunc(text, func(setting string) string {
		m := unitSetting.FindStringSubmatch(setting)
		if strings.HasPrefix(m[2], "Exec") {
			return m[1] + secrets.HideInCommand(m[3])
		}
		return m[1] + secrets.Hidden
	})
}

// commandLimit limits the time of a command. A file system that hangs would block df forever.
const commandLimit = 15 * time.Second

// run returns the end of a command's output. If the output is empty, the error says why.
func run(ctx context.Context, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Env = append(c.Environ(), "LC_ALL=C", "SYSTEMD_PAGER=")
	c.WaitDelay = time.Second
	out, complaints := &tail{limit: logLimit}, &tail{limit: 1 << 10}
	c.Stdout, c.Stderr = out, complaints
	err := c.Run()
	if text := strings.TrimSpace(complaints.String()); text != "" {
		err = errors.New(text)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", filepath.Base(command[0]), err)
	}
	return out.String(), err
}
