#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Checks the packages that "make package" has built in build/. The script runs the linters, and
# checks that another build gives identical packages. It installs, upgrades, removes and purges the
# packages: in a bare Debian (with dpkg, and with rpm --root), and on a host with systemd and a
# running cluster (systemd-nspawn). It also installs them from signed repositories, with dnf and apt.
# This needs root, and Debian or Ubuntu.
#
#   VERSION=… SOURCE_DATE_EPOCH=… packages_check.sh
#   STEPS="next debs" …            run only these steps; debs, rpms and units need next
#   packages_check.sh --clean      remove the Debian systems that the script keeps in the cache of
#                                  postgres17.sh

set -euo pipefail

# The script runs in its own mount namespace, so all mounts disappear when the script ends.
[[ -n ${PGVIGIL_UNSHARED:-} ]] || PGVIGIL_UNSHARED=yes exec unshare --mount "$0" "$@"

cd "$(dirname "$0")/../.."
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH
readonly top=$PWD base=${PGVIGIL_LAB_CACHE:-/var/cache/pgvigil}/debian
codename=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")

say() { echo "package-check: $*" >&2; }
die() { say "FAILED: $*"; exit 1; }

# same fails unless two texts are the same.
same() { [[ $2 == "$3" ]] || die "$1: want"$'\n'"$2"$'\n'"got"$'\n'"$3"; }

# mirror prints the mirror that this machine's apt uses.
mirror() {
    local uri
    uri=$(apt-get indextargets "Codename: $codename" 'Created-By: Packages' --format '$(REPO_URI)' | head -1)
    [[ -n $uri ]] || die "no mirror for $codename among the apt sources of this machine (run apt-get update?)"
    echo "${uri%/}"
}

# debian creates the bare Debian from which every check starts, if it does not exist yet.
debian() {
    [[ ! -d $base ]] || return 0
    say "making a bare $codename in $base"
    rm -rf "$base.new"
    mkdir -p "${base%/*}"
    debootstrap --variant=minbase "$codename" "$base.new" "$(mirror)" >&2
    rm -rf "$base.new"/var/cache/apt/archives/*.deb
    mv "$base.new" "$base"
}

# host copies the bare Debian, and adds systemd and PostgreSQL, if this copy does not exist yet.
host() {
    [[ ! -d $base-host ]] || return 0
    say "adding systemd and PostgreSQL in $base-host"
    rm -rf "$base-host.new"
    cp -a "$base" "$base-host.new"
    root=$base-host.new
    mkdir -p "$root/etc/postgresql-common"
    echo 'create_main_cluster = false' >"$root/etc/postgresql-common/createcluster.conf"
    apt-config dump | grep '^Acquire::http' >"$root/etc/apt/apt.conf.d/90proxy" || true
    cp /etc/resolv.conf /etc/hosts "$root/etc/"
    # The installed packages must not start services here.
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod 755 "$root/usr/sbin/policy-rc.d"
    inside apt-get -qq update
    inside env DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends systemd systemd-sysv dbus udev postgresql >&2
    rm -rf "$root"/var/cache/apt/archives/*.deb "$root/usr/sbin/policy-rc.d"
    mv "$base-host.new" "$base-host"
}

# fresh puts a new copy of a base at $root.
fresh() {
    root=$work/$1/root
    mkdir -p "$work/$1"/{upper,overlay,root}
    mount -t overlay overlay -o "lowerdir=${2:-$base},upperdir=$work/$1/upper,workdir=$work/$1/overlay" "$root"
}

inside() { PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" "$@"; }

# in_use prints the processes that run in $root. The packages must not start any.
in_use() { find /proc/[0-9]*/root -maxdepth 0 -lname "$root" 2>/dev/null || true; }

linters() {
    local out
    lintian --allow-root --display-info --fail-on error,warning,info build/pgvigil_*.deb || die "lintian: see packaging/debian/lintian-overrides"
    out=$(rpmlint --config packaging/rpmlint.toml build/pgvigil-*.rpm) || true
    grep -q ' 0 errors, 0 warnings' <<<"$out" || die "rpmlint: see packaging/rpmlint.toml"$'\n'"$out"
}

# again builds the packages in another directory, with another umask, another time zone and other
# file times.
again() {
    local file
    mkdir "$work/again"
    git ls-files -z | xargs -0 cp --parents -t "$work/again"
    (umask 077 && TZ=Asia/Tokyo make --no-print-directory -C "$work/again" package ARCHS="$arch" VERSION="$VERSION" >/dev/null)
    for file in "$deb" "$rpm" "$policy"; do
        cmp "$file" "$work/again/$file" || die "another build of the same files gave other bytes"
    done
}

# selinux compiles the policy module for the policy of this distribution.
selinux() {
    mkdir "$work/selinux"
    cp packaging/selinux/pgvigil.* "$work/selinux"
    make -C "$work/selinux" -f /usr/share/selinux/devel/Makefile pgvigil.pp >"$work/selinux/log" 2>&1 ||
        die "the SELinux module does not compile"$'\n'"$(cat "$work/selinux/log")"
}

# next packs the same programs as a later version.
next() {
    mkdir "$work/next"
    VERSION=99.0.0 packaging/package.sh --only "$work/next" "$arch" >/dev/null
}

# dpkg_quiet runs dpkg, in $root or on the booted host. It prints the output without the usual lines
# of dpkg. It also leaves out a warning about a directory of systemd, which dpkg wrongly attributes
# to this package.
dpkg_quiet() {
    local out
    out=$("$1" dpkg "${@:2}" 2>&1) || die "dpkg ${*:2}"$'\n'"$out"
    grep -vE "^(Selecting|\(Reading|Preparing|Unpacking|Setting up|Removing|Purging|Processing)|directory '/usr/lib/systemd|^$" <<<"$out" || true
}

# owner prints who may use the directory of the configuration.
owner() { inside stat -c '%U:%G %a' /etc/pgvigil; }

# files checks that the package has installed all its files.
files() {
    local path
    for path in usr/bin/pgvigil{,d} usr/libexec/pgvigil/{pgvigil-launcher,pgvigil-dcs,pgvigil-tickle,plugins/pgvigil-plugin-{etcd,postgres,haproxy,keepalived,pgbouncer,exec}} \
        usr/lib/systemd/system/pgvigil{,@,d,-dcs{,@},-ports,-tickle{,@},-postgres@}.service usr/lib/udev/rules.d/70-pgvigil-watchdog.rules usr/lib/tmpfiles.d/pgvigil.conf \
        usr/lib/firewalld/services/pgvigil-{hosts,clients}.xml usr/share/man/man{1/pgvigil.1,8/pgvigil{d,-tickle}.8}.gz \
        usr/share/{bash-completion/completions/pgvigil,fish/vendor_completions.d/pgvigil.fish,zsh/"$1"/_pgvigil} \
        usr/share/pgvigil/{90-pgvigil,pgvigil-softdog}.conf usr/share/polkit-1/rules.d/50-pgvigil.rules \
        usr/share/doc/pgvigil/{quickstart.md,adr/README.md,plugins/haproxy/README.md} usr/share/doc/pgvigil/ansible/roles/pgvigil/tasks/main.yml \
        usr/share/doc/pgvigil/monitoring/{prometheus/prometheus.yml,grafana/dashboards/pgvigil-cluster.json}; do
        [[ -e $root/$path || -L $root/$path ]] || die "there is no /$path"
    done
    same "dead links in the manual" "" "$(grep -roP --include='*.md' '\]\(\K[\w./-]+(?=[)#])' "$root/usr/share/doc/pgvigil" |
        while IFS=: read -r page link; do [[ -e ${page%/*}/$link ]] || echo "$page: $link"; done)"
    inside /usr/bin/pgvigil version | grep -qF "$VERSION" || die "pgvigil is not of version $VERSION"
    inside bash -n /usr/share/bash-completion/completions/pgvigil
    same "enabled units" "" "$(find "$root/etc/systemd" -name 'pgvigil*' 2>/dev/null)"
    same "started processes" "" "$(in_use)"
}

# data creates files that no package may delete.
data() {
    mkdir -p "$root/var/lib/pgvigil/demo" "$root/var/lib/postgresql/data"
    touch "$root/etc/pgvigil/pgvigil.hcl" "$root/var/lib/pgvigil/demo/state" "$root/var/lib/postgresql/data/PG_VERSION"
}
data_is_there() { [[ -f $root/etc/pgvigil/pgvigil.hcl && -f $root/var/lib/pgvigil/demo/state && -f $root/var/lib/postgresql/data/PG_VERSION ]] || die "$1 deleted data"; }
gone() { same "left of the package" "" "$(cd "$root" && find usr/bin usr/lib usr/libexec usr/share -name '*pgvigil*' 2>/dev/null)"; }

readonly not_empty="dpkg: warning: while removing pgvigil, directory '/etc/pgvigil' not empty so not removed"
readonly stays="pgvigil: /etc/pgvigil was not deleted. Delete it if you do not need it any more.
pgvigil: /var/lib/pgvigil was not deleted. Delete it if you do not need it any more.
pgvigil: the data directory of PostgreSQL was not deleted."

debs() {
    fresh deb
    cp "$deb" "$root/one.deb"
    cp "$work"/next/*.deb "$root/two.deb"
    same "dpkg says on installation" "" "$(dpkg_quiet inside -i one.deb)"
    same "/etc/pgvigil without PostgreSQL" "root:root 755" "$(owner)"
    files vendor-completions
    inside groupadd -r postgres
    same "dpkg says on an upgrade" "" "$(dpkg_quiet inside -i two.deb)"
    same "the version after an upgrade" "99.0.0-1" "$(inside dpkg-query -f '${Version}' -W pgvigil)"
    same "/etc/pgvigil with PostgreSQL" "root:postgres 750" "$(owner)"
    data
    same "dpkg says on removal" "" "$(dpkg_quiet inside -r pgvigil)"
    gone
    data_is_there removal
    same "dpkg says on purge" "$stays"$'\n'"$not_empty" "$(dpkg_quiet inside -P pgvigil)"
    data_is_there purge
    same "the state after purge" "" "$(inside dpkg-query -f '${Status}' -W pgvigil 2>/dev/null || true)"
    same "dpkg says on a new installation" "" "$(dpkg_quiet inside -i one.deb)"
    same "started processes" "" "$(in_use)"
    deb_scripts
}

# deb_scripts calls the scripts in the way in which dpkg calls them after an error (Debian's policy,
# 6.5).
deb_scripts() {
    local call
    while read -r call; do
        # shellcheck disable=SC2086
        same "pgvigil.$call" "" "$(inside /var/lib/dpkg/info/pgvigil.$call 2>&1 || echo "exit status $?")"
    done <<'CALLS'
prerm upgrade 99
prerm failed-upgrade 1
prerm deconfigure in-favour other 1
prerm remove in-favour other 1
postinst abort-upgrade 99
postinst abort-remove
postinst abort-remove in-favour other 1
postinst abort-deconfigure in-favour other 1
postrm upgrade 99
postrm failed-upgrade 1
postrm abort-install
postrm abort-upgrade 99
postrm disappear other 1
CALLS
}

# rpm_quiet runs rpm on $root. It ignores dependencies, because rpm on Debian does not know the
# installed packages.
rpm_quiet() { rpm --root "$root" --nodeps --force-debian "$@" 2>&1 || die "rpm $*"; }

rpms() {
    same "packages that dnf would add" "" "$(rpm -qp --recommends "$rpm")"
    fresh rpm
    rpm --root "$root" --initdb
    inside groupadd -r postgres
    same "rpm says on installation" "" "$(rpm_quiet -i "$rpm")"
    files site-functions
    same "/etc/pgvigil" "root:postgres 750" "$(owner)"
    same "rpm -V" "" "$(rpm_quiet -V pgvigil)"
    data
    same "rpm says on an upgrade" "" "$(rpm_quiet -U "$work"/next/*."$(uname -m)".rpm)"
    same "the version after an upgrade" "99.0.0" "$(rpm --root "$root" -q --qf '%{VERSION}' pgvigil)"
    same "rpm -V after an upgrade" "" "$(rpm_quiet -V pgvigil)"
    data_is_there "an upgrade"
    same "rpm says on erasure" "$stays" "$(rpm_quiet -e pgvigil | grep -v '^warning: directory /etc/pgvigil: remove failed')"
    gone
    data_is_there erasure
    # Without SELinux the policy is only files.
    same "rpm says on installation of the policy" "" "$(rpm_quiet -i "$policy")"
    same "rpm says on erasure of the policy" "" "$(rpm_quiet -e pgvigil-selinux)"
    gone
    same "started processes" "" "$(in_use)"
}

# refused fails unless a command fails with a message that matches a pattern.
refused() {
    local out
    ! out=$("${@:2}" 2>&1) || die "${*:2}: no error"$'\n'"$out"
    grep -qE "$1" <<<"$out" || die "${*:2}: want the error $1, got"$'\n'"$out"
}

# accepted prints the output of a command only if the command fails.
accepted() {
    local out
    out=$("$@" 2>&1) || die "$*"$'\n'"$out"
}

# shellcheck disable=SC2016 # make and the shell must not expand it
readonly passphrase='a $throwaway key'

# key NAME ALGORITHM writes a new secret key to $work/NAME.key, and its public key to $work/NAME.asc.
key() {
    local gpg=(gpg --homedir "$work/$1.gnupg" --batch --quiet --armor --pinentry-mode loopback --passphrase "$passphrase")
    mkdir -m 700 "$work/$1.gnupg"
    accepted "${gpg[@]}" --quick-generate-key "$1" "$2" sign never
    "${gpg[@]}" --export-secret-keys >"$work/$1.key"
    "${gpg[@]}" --export >"$work/$1.asc"
    gpgconf --homedir "$work/$1.gnupg" --kill gpg-agent
}

# publish builds the repositories in $work/repository. The arguments are variables for package.sh.
publish() {
    env REPOSITORY="$work/repository" SIGN_PASSPHRASE="$passphrase" "$@" packaging/package.sh --only "$work/signed" "$arch"
}

# dnf_install NAME KEY OPTION… installs the RPMs into a new system that trusts only this public key.
dnf_install() {
    fresh "$1"
    inside groupadd -r postgres
    rpm_quiet -i "$work"/noarch/base-*.rpm
    mkdir -p "$root/etc/yum.repos.d"
    printf '%s\n' '[pgvigil]' name=pgvigil "baseurl=file://$work/repository/rpm" gpgcheck=1 repo_gpgcheck=1 "gpgkey=file://$2" \
        skip_if_unavailable=0 >"$root/etc/yum.repos.d/pgvigil.repo"
    dnf -y --noplugins --installroot "$root" --releasever 9 --setopt "reposdir=$root/etc/yum.repos.d" "${@:3}" install pgvigil pgvigil-selinux &&
        inside pgvigil version
}

# apt_install NAME KEY installs the DEB into a new system that trusts only this public key for it.
apt_install() {
    fresh "$1"
    cp -r "$work/repository/deb" "$root/srv/"
    install -m 644 "$2" "$root/srv/key.asc"
    echo 'deb [signed-by=/srv/key.asc] file:///srv/deb ./' >"$root/etc/apt/sources.list"
    inside apt-get update && inside apt-get install -y --no-install-recommends pgvigil && inside pgvigil version
}

# repositories checks that dnf and apt accept signed repositories, and only with the right key.
repositories() {
    local public=$work/repository/pgvigil.asc
    key own rsa3072
    key other rsa3072
    key curve ed25519
    mkdir "$work/signed"
    refused 'cannot read' publish SIGN_KEY="$work/missing.key"
    refused 'exactly one secret' publish SIGN_KEY="$work/own.asc"
    refused 'must be an RSA key' publish SIGN_KEY="$work/curve.key"
    refused 'SIGN_PASSPHRASE' publish SIGN_KEY="$work/own.key" SIGN_PASSPHRASE=wrong
    accepted publish SIGN_KEY="$work/own.key"
    refused 'is signed' publish

    # dnf does not know the packages of Debian. This empty package stands for them.
    printf '%s\n' 'Name: base' 'Version: 1' 'Release: 1' 'Summary: base' 'License: none' 'BuildArch: noarch' \
        'Provides: /bin/sh make policycoreutils selinux-policy-devel' %description %files >"$work/base.spec"
    accepted rpmbuild -bb --define "_topdir $work" --define "_rpmdir $work" "$work/base.spec"
    accepted dnf_install dnf-own "$public"
    refused 'repomd.xml GPG signature verification error' dnf_install dnf-other "$work/other.asc"
    refused 'GPG check FAILED' dnf_install dnf-other-package "$work/other.asc" --setopt pgvigil.repo_gpgcheck=0
    accepted apt_install apt-own "$public"
    refused 'is not signed' apt_install apt-other "$work/other.asc"
}

# within waits for a condition, at most so many seconds.
within() {
    local end=$((SECONDS + $1)) what=$2
    shift 2
    until "$@" >/dev/null 2>&1; do
        [[ $SECONDS -lt $end ]] || { on journalctl --no-pager -n 40 >&2 || true; die "$what did not come: $*"; }
        sleep 0.2
    done
}

# boot starts $root as a host with systemd, without a network.
boot() {
    systemd-nspawn --quiet --register=no --keep-unit --boot --directory "$root" --machine pgvigil-packages --private-network \
        --console=read-only >"$work/console" 2>&1 &
    nspawn=$!
    within 60 "the host's first process" first_process
    leader=$(first_process)
    within 60 "systemd" on systemctl is-active multi-user.target
}
first_process() { pgrep --parent "$nspawn" | head -1 | grep .; }
on() { nsenter --target "$leader" --mount --uts --ipc --net --pid --cgroup -- "$@"; }
halt() {
    [[ -n ${nspawn:-} ]] || return 0
    [[ -z ${leader:-} ]] || kill -KILL "$leader" 2>/dev/null || true # this also ends all other processes of the host
    kill -KILL "$nspawn" 2>/dev/null || true
    wait "$nspawn" 2>/dev/null || true
}

configure() {
    mkdir -p "$root/etc/pgvigil"
    on sh -c 'umask 077; echo secret | tee /etc/pgvigil/superuser.password >/etc/pgvigil/replication.password
        chown postgres:postgres /etc/pgvigil/*.password'
    cat >"$root/etc/pgvigil/pgvigil.hcl" <<'HCL'
cluster "demo" {
  member = "one"
  ttl    = "10s"
}
api { connect = "127.0.0.1:8008" }
dcs "etcd" {
  embedded {
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "http://127.0.0.1:2379"
    listen_peer   = "http://127.0.0.1:2380"
    members       = { one = "http://127.0.0.1:2380" }
  }
}
postgres {
  listen   = "127.0.0.1:5432"
  connect  = "127.0.0.1:5432"
  data_dir = "/var/lib/postgresql/demo"
  superuser { password_file = "/etc/pgvigil/superuser.password" }
  replication { password_file = "/etc/pgvigil/replication.password" }
}
HCL
    on pgvigil config validate /etc/pgvigil >&2
}

writable() { on env PGPASSWORD=secret psql -qAtX -h 127.0.0.1 -U postgres -c 'create temp table t ()' "$@"; }
main_process() { on systemctl show --property MainPID --value "$1"; }
supervisor() { main_process pgvigil; }
postmaster() { head -1 "$root/var/lib/postgresql/demo/postmaster.pid"; }
ready() { on systemctl is-active --quiet pgvigil && on pgvigil list --check && writable; }
# epochs prints the history, which changes with each new leadership.
epochs() { on pgvigil history -o json; }

# programs prints the programs of PostgreSQL and of pgvigil that run on the host.
programs() { on sh -c 'readlink /proc/[0-9]*/exe' | grep -E 'postgres|pgvigil' || true; }

readonly restart_hint='pgvigil: the old supervisor is still running. To start the new version, run "systemctl restart pgvigil". PostgreSQL keeps running during this restart.'

tickle_says() { grep -qF "$1" <<<"$(on pgvigil doctor 2>&1)"; }

# virtual_address checks that pgvigil-tickle starts with the supervisor, but only on a host with a
# virtual address, and that it can do its work in its sandbox.
virtual_address() {
    within 30 "the end of pgvigil-tickle" on sh -c '[ "$(systemctl is-active pgvigil-tickle)" = inactive ]'
    cat >>"$root/etc/pgvigil/pgvigil.hcl" <<'HCL'
heartbeats { secret = "the secret of this cluster" }
router "keepalived" { vip = "10.0.0.100" }
HCL
    tickle_says "pgvigil-tickle does not run" || die "the doctor does not miss pgvigil-tickle"
    nsenter --target "$leader" --net ip address add 10.0.0.100/32 dev lo
    on systemctl restart pgvigil
    within 60 "the work of pgvigil-tickle" tickle_says "pgvigil-tickle runs, and this host has the address"
    ! tickle_says "cannot close" || die "pgvigil-tickle cannot close sockets"
}

# instance starts a second cluster from the template units. The configuration is that of the first
# cluster, with other names, ports and directories.
instance() {
    local before
    mkdir "$root/etc/pgvigil/two"
    sed -e 's/demo/two/; s/:8008"/:8009"\n listen = "127.0.0.1:8009"\n/; s/^api {/&\n/; s/:23/:24/; s/:5432/:5433/; s|pgvigil/etcd|&-two|' \
        -e 's|{ vip = .*|{\n vip = "10.0.0.101"\n track_file = "/run/pgvigil/keepalived/vrrp-two"\n}|' \
        "$root/etc/pgvigil/pgvigil.hcl" >"$root/etc/pgvigil/two/pgvigil.hcl"
    on systemctl enable --quiet --now pgvigil-dcs@two pgvigil@two
    within 90 "a primary of the second cluster" writable -p 5433
    on systemctl stop pgvigil@two
    on test -f /run/pgvigil/keepalived/vrrp || die "the stop of the second cluster has removed the track file of the first cluster"
    writable || die "the stop of the second cluster has stopped the first cluster"
    on systemctl start pgvigil@two
    within 90 "a primary of the second cluster" writable -p 5433
    before=$(main_process pgvigil-tickle@two)
    same "dpkg says on an upgrade with two clusters" "$restart_hint"$'\n'"${restart_hint/restart pgvigil/restart pgvigil@two}" "$(dpkg_quiet on -i /two.deb)"
    [[ $before != 0 && $(main_process pgvigil-tickle@two) != "$before" ]] || die "pgvigil-tickle@two was not restarted"
}

# units checks what the packages do on a running host.
units() {
    local daemon server history cluster
    host
    fresh units "$base-host"
    cp "$deb" "$root/one.deb"
    cp "$work"/next/*.deb "$root/two.deb"
    boot
    same "dpkg says on installation" "" "$(dpkg_quiet on -i /one.deb)"
    same "the unit after installation" "inactive disabled" "$(on systemctl is-active pgvigil) $(on systemctl is-enabled pgvigil)"
    configure
    on systemctl enable --quiet --now pgvigil-dcs pgvigil
    within 90 "a primary" ready
    daemon=$(supervisor) server=$(postmaster) history=$(epochs)
    same "dpkg says on an upgrade" "$restart_hint" "$(dpkg_quiet on -i /two.deb)"
    same "supervisor and PostgreSQL after an upgrade" "$daemon $server" "$(supervisor) $(postmaster)"
    on systemctl restart pgvigil
    within 60 "the new supervisor's primary" ready
    [[ $(supervisor) != "$daemon" ]] || die "the supervisor was not restarted"
    same "PostgreSQL and history after the restart" "$server $history" "$(postmaster) $(epochs)"
    virtual_address
    instance
    [[ $(programs) == *postgres* ]] || die "no program of PostgreSQL is seen"
    same "dpkg says on removal" "" "$(dpkg_quiet on -r pgvigil)"
    same "processes after removal" "" "$(programs)"
    same "enabled units after removal" "" "$(find "$root/etc/systemd" -name 'pgvigil*')"
    for cluster in demo two; do
        on sh -c "/usr/lib/postgresql/*/bin/pg_controldata /var/lib/postgresql/$cluster" | grep -q 'state: *shut down$' ||
            die "PostgreSQL of the cluster $cluster was not shut down in order"
    done
    same "dpkg says on purge" "$stays"$'\n'"$not_empty" "$(dpkg_quiet on -P pgvigil)"
    [[ -f $root/var/lib/postgresql/demo/PG_VERSION && -d $root/var/lib/pgvigil/etcd ]] || die "purge deleted data"
    halt
}

main() {
    case ${1:-} in
    --clean) rm -rf "$base" "$base-host"; exit 0 ;;
    '') ;;
    *) die "unknown argument $1 (known: --clean)" ;;
    esac
    [[ $EUID -eq 0 ]] || die "run this as root"
    : "${VERSION:?}" "${SOURCE_DATE_EPOCH:?}"
    arch=$(dpkg --print-architecture)
    deb=$(ls build/pgvigil_*_"$arch".deb) rpm=$(ls build/pgvigil-*."$(uname -m)".rpm) policy=$(ls build/pgvigil-selinux-*.rpm)
    work=$(mktemp -d /var/tmp/pgvigil-packages.XXXXXX)
    trap 'cd "$top"; halt; umount "$work"/*/root 2>/dev/null || true; rm -rf "$work"' EXIT
    local step
    debian
    for step in ${STEPS:-linters selinux again next debs rpms repositories units}; do
        say "$step"
        "$step"
    done
    say "passed"
    ls -l "$deb" "$rpm" >&2
}

main "$@"
