// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// Step is something that the operator must do after setup.
type Step struct {
	What     string   `json:"what"`
	Commands []string `json:"commands"`
}

// NextSteps returns the steps that follow after setup has written the files, in their order.
func (p *Plan) NextSteps(owner Owner) []Step {
	var steps []Step
	if dir := p.DirectoryToCreate(owner); dir != "" {
		steps = append(steps, Step{"Create a directory for the data that belongs to the user " + owner.Name,
			[]string{phrase.Command("install", "-d", "-o", owner.Name, "-g", owner.Name, "-m", "0700", dir)}})
	}
	if !isEmptyDir(p.DataDir) {
		steps = append(
			steps,
			Step{"data_dir is not empty. If there is a database in it, pgvigil takes over this database. Check the directory",
				[]string{phrase.Command("ls", "-l", p.DataDir)}},
		)
	}
	if len(p.Members) > 1 {
		steps = append(steps, p.OtherHostsStep())
	}
	return append(steps, p.startStep(), p.productsStep())
}

// OtherHostsStep returns the step that sets up the other hosts with the same secret.
func (p *Plan) OtherHostsStep() Step {
	const dir = "/root/pgvigil-secrets"
	from := "root@" + p.Address.String() + ":"
	if p.Address.Is6() {
		from = "root@[" + p.Address.String() + "]:"
	}
	var files []string
	for _, name := range append([]string{p.SecretFile()}, p.copied...) {
		files = append(files, from+p.File(name))
	}
	const what = "Run setup on the other hosts, with the same secret"
	if p.Apply {
		// The command must not replace the secret of a cluster that this host has already.
		bring := "scp " + phrase.Command(files...) + " " + p.Dir + "/"
		if p.Instance() != "" {
			bring = "{ install -d " + p.Dir + " && " + bring + "; }"
		}
		return Step{what, []string{"test -e " + p.File(p.SecretFile()) + " || " + bring, p.setupCommand()}}
	}
	return Step{what, []string{
		"install -d -m 0700 " + dir,
		"scp " + phrase.Command(files...) + " " + dir + "/",
		p.setupCommand() + " --secrets " + dir,
		"rm -r " + dir,
	}}
}

// setupCommand returns the command line that creates the same configuration on another host.
func (p *Plan) setupCommand() string {
	return "pgvigil setup --yes " + phrase.Command(slices.Concat(p.clusterFlags(), p.choiceFlags())...)
}

// clusterFlags returns the flags that every cluster needs.
func (p *Plan) clusterFlags() []string {
	members := make([]string, 0, len(p.Members))
	for _, name := range p.Names() {
		members = append(members, name+"="+p.Members[name].String())
	}
	etcd, durability := strings.Join(p.Endpoints, ","), "async"
	if p.Embedded() {
		etcd = embedded
	}
	if p.Quorum {
		durability = "quorum"
	}
	return []string{
		"--cluster", p.Cluster, "--members", strings.Join(members, ","), "--etcd", etcd, "--durability", durability,
		"--clients", strings.Join(p.ClientsFrom(), ","), "--api-user", cmp.Or(p.APIUser, none),
	}
}

// choiceFlags returns the flags for answers that differ from the defaults.
func (p *Plan) choiceFlags() []string {
	var flags []string
	if p.chosenPGBin {
		flags = append(flags, "--pg-bin", p.PGBin)
	}
	if p.chosenDataDir {
		flags = append(flags, "--data-dir", p.DataDir)
	}
	if p.TTL != "" {
		flags = append(flags, "--ttl", p.TTL)
	}
	if p.chosenSocketDir {
		flags = append(flags, "--socket-dir", p.SocketDir)
	}
	if p.Watchdog != p.usualWatchdog() {
		flags = append(flags, "--watchdog", p.Watchdog)
	}
	if p.PortOffset != 0 {
		flags = append(flags, "--port-offset", strconv.Itoa(p.PortOffset))
	}
	if p.Certificates != made {
		flags = append(flags, "--certificates", p.Certificates)
	}
	if p.OtherAccounts != "" {
		flags = append(flags, "--other-accounts", p.OtherAccounts)
	}
	if p.Dir != p.Instance().ConfigDir() {
		flags = append(flags, "--config", p.Dir)
	}
	if len(p.Routers) > 0 {
		flags = append(flags, "--routers", strings.Join(p.Routers, ","))
	}
	if p.Has(Keepalived) {
		flags = append(flags, "--vip", p.VIP.String())
	}
	if len(p.VIPMembers) > 0 {
		flags = append(flags, "--vip-members", strings.Join(p.VIPMembers, ","))
	}
	if p.Apply {
		flags = append(flags, "--apply")
	}
	return flags
}

func (p *Plan) startStep() Step {
	i := p.Instance()
	commands := []string{i.Command() + " doctor"}
	if p.Embedded() {
		commands = append(commands, "systemctl enable --now "+i.Unit("pgvigil-dcs"))
	}
	return Step{"Then check and start every host",
		append(commands, "systemctl enable --now "+i.Unit("pgvigil"), i.Command()+" list")}
}

// productsStep returns the step that configures the products around the cluster.
func (p *Plan) productsStep() Step {
	var commands []string
	for _, product := range append(slices.Clone(p.Routers), "firewalld", "sysctl") {
		commands = append(commands, p.Instance().Command()+" render "+product)
	}
	return Step{"Print configurations for the products around the cluster", commands}
}
