#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Runs the tests, and prints at the end how long each step took. A skipped test counts as failed.
#   test.sh            check, processes, routers, cluster; the part concurrent has the race detector
#   test.sh check      everything that needs neither root nor a server: the rules, simulated clusters and more
#   test.sh processes  the supervisor and the plugins with real processes, etcd and PostgreSQL
#   test.sh routers    the router plugins with the real products (root)
#   test.sh cluster    whole clusters with faults, and the demo with --script (root)
#   test.sh concurrent the packages with the most goroutines, and a part of the PostgreSQL plugin, with the race detector
# These tests take longer:
#   test.sh slow       the tests of whole clusters and of the PostgreSQL plugin for which make test has no time (root)
#   test.sh schedules  more simulated clusters, beginning with SEED, and more states for the model checker
#   test.sh versions   plugins and faults with every version of PostgreSQL, and a major upgrade; router plugins with
#                      newer products (root)
#   test.sh upgrade    running clusters are upgraded from the programs of each earlier release (root)
#   test.sh rolling    one random fault after another (root)
#   test.sh hostile    clusters in unusual states that people cause; PGVIGIL_HOSTILE says how many states (root)
#   test.sh race       all code that shares memory between goroutines, with the race detector (root)
#   test.sh machines   virtual machines whose wall clock is set, or whose watchdog resets the host (root)
#   test.sh fuzz       parsers with random input, each for PGVIGIL_FUZZ (default: a minute)
#   test.sh long       all tests that take longer
#   test.sh selinux    a cluster in a virtual machine in which SELinux is enforcing (root)
#   test.sh soak ARGS  one long-lived cluster under random faults, judged by PostgreSQL alone (root)
#   test.sh sample     a small part of the longer tests; the part changes with the source

set -euo pipefail
cd "$(dirname "$0")/../.."
umask 022
. contrib/setup/goflags.sh

step() { echo "== $*" >&2; }

# Neither background jobs nor temporary files outlive this script.
temporary=()
trap 'for job in $(jobs -rp); do kill -- "-$job" || true; done; rm -rf "${temporary[@]}"' EXIT

# goes_on runs a command, and records how long it took and whether it failed. The script continues
# after a failure.
failed=() took=()
goes_on() {
    local began=$SECONDS
    step "$*"
    "$@" || failed+=("$*")
    took+=("$(printf '%5d s  %s' $((SECONDS - began)) "$*")")
}

# run calls go test through contrib/setup/gotest. It keeps the line about each failed test for the
# end, which is all that some CI systems show.
failed_tests=()
run() {
    local output
    output=$(mktemp)
    goes_on gotest "$@"
    mapfile -t -O "${#failed_tests[@]}" failed_tests < <(grep '^FAILED ' "$output")
    rm "$output"
}
gotest() { go run ./contrib/setup/gotest "$@" | tee "$output"; }

# servers prints the PostgreSQL versions for the tests: the installed version, and 17.
servers() {
    local installed seventeen=""
    installed=$(ls -d /usr/lib/postgresql/*/bin /usr/pgsql-*/bin 2>/dev/null | sort -V | tail -1)
    if command -v apt-get >/dev/null; then
        seventeen=$(contrib/lab/postgres17.sh)
    elif [[ -z $installed ]]; then
        seventeen=/usr/bin # RHEL-like systems have only one version, in this directory
    fi
    printf '%s\n' $installed $seventeen | sort -u | paste -sd:
}

# These packages start real processes and measure times, so only two of them run at the same time.
# Packages that take long are the first ones. Otherwise, one of them would run alone at the end.
processes=(./supervisor/internal/pluginhost ./plugins/etcd/internal/store ./supervisor/internal/{fencing/deadman,dcs/dcsserver,testkit/lab,peers,host/doctor}/... ./supervisor/internal/daemon)
routers=(./plugins/{keepalived,pgbouncer,haproxy}/... ./supervisor/internal/host/{render,tickle})
processes+=($(go list ./plugins/... | grep -vxFf <(go list ./plugins/postgres/... "${processes[@]}" "${routers[@]}")))

# The example plugin of each earlier release must still compile and work.
processes+=(./plugins/sdk/testdata/releases/*)

# These packages only compute: the rules, simulated clusters, and every order of events up to a
# number of states.
computing=(./supervisor/internal/{testkit/sim,testkit/modelcheck,core})

# These packages can run at the same time.
mapfile -t pure < <(go list ./proto/... ./supervisor/... | grep -vxFf <(go list "${processes[@]}" "${routers[@]}" "${computing[@]}"))

# The function all runs these packages, and these tests of the PostgreSQL plugin, with the race
# detector instead of without it. Only the subtests of this plugin have names that end with _bin.
concurrent=(./plugins/etcd/internal/store ./supervisor/internal/{loop,api,api/listener,pluginhost,peers,dcs,report/events,daemon/clustersettings,report/notifications} ./plugins/sdk)
concurrent_postgres='^TestConformance$/_bin$|^Test(ConfigureDuring(Start|Adoption)|CrashUnderLoad|PasswordChangeIsKept|PromoteCallBreaksOff|InterruptedRewind)$'

# make test leaves these tests out, so that it needs about 25 minutes on two cores. The part slow
# runs all of them, and the part sample runs one line of slow_clusters.
slow_postgres=(TestRewoundThoughKeptOut TestLoginRefused)
slow_clusters=(
    TestQuickstart
    TestQuickstartOnEL8
    TestQuickstartOnEL9
    TestClassicSite
    TestByHand
    'TestTroubleshoot|TestImportedCluster'
    'TestCertificatesExpire|TestDiskFull|TestAlertRules|TestMembers'
    'TestHalfBroken|TestBlockedHealthChecks|TestRestartFails|TestMoveFromPatroni'
    'TestDCSSlow|TestDCSKilled|TestLoad|TestChangesInPause|TestFewerConnections'
    'TestDefects|TestLoginsFail|TestFilesAsSaved|TestDCSFrozen'
    'TestVerdict|TestPlannedWork|TestHostList|TestSecondFailureOrders'
)
# This test is too slow for the sample.
slower_clusters=(TestAnsible)

any_of() { (IFS='|'; echo "^($*)\$"); }

# except_concurrent prints the packages that are not in the list concurrent, in the same order.
except_concurrent() { go list "$@" | grep -vxFf <(go list "${concurrent[@]}"); }

check() {
    run -timeout 30m "${pure[@]}"
    run -timeout 30m "${computing[@]}"
}

# two_packages tests two packages at the same time. Of each package, six tests run at the same time
# if they allow this. Most of these are tests of the PostgreSQL plugin, which wait most of the time.
two_packages() { run -p 2 -parallel 6 -timeout 40m "$@"; }

processes() { two_packages -skip "$(any_of "${slow_postgres[@]}")" ./plugins/postgres/... "${processes[@]}"; }

# routers tests the router plugins and the printed configurations with the real products. Each host
# is a network namespace.
routers() {
    needs_root "the tests of routers make network namespaces and give away rights"
    two_packages "${routers[@]}"
}

# with_race runs a command with the race detector. GOFLAGS also reaches the plugins that the tests
# build. The launcher is built without the detector, which would delay its end by a second.
with_race() {
    local dir
    dir=$(mktemp -d /tmp/pgvigil-launcher.XXXXXX)
    chmod 755 "$dir"
    go build -o "$dir/" ./supervisor/cmd/pgvigil-launcher
    PGVIGIL_LAUNCHER=$dir/pgvigil-launcher CGO_ENABLED=1 GOFLAGS="${GOFLAGS:-} -race" "$@"
    rm -r "$dir"
}

concurrent() {
    with_race two_packages "${concurrent[@]}"
    with_race two_packages -run "$concurrent_postgres" ./plugins/postgres
}

# all runs the same tests as check, processes, routers and cluster. Tests that start processes often
# wait. Meanwhile, the packages that only compute are tested, and the systems for the tests of whole
# clusters are downloaded. The demo has fixed time limits, so it runs last, on a quiet machine.
all() {
    needs_root "the tests make network namespaces and give away rights"
    results=$(mktemp)
    temporary+=("$results")
    in_idle_time go run ./contrib/setup/gotest -timeout 60m "${computing[@]}" >"$results" 2>&1 &
    computing_job=$!
    if command -v debootstrap >/dev/null; then
        in_idle_time contrib/lab/systemd.sh >/dev/null 2>&1 & # the function hosts reports errors
    fi
    run -timeout 30m $(except_concurrent "${pure[@]}")
    two_packages -skip "$concurrent_postgres|$(any_of "${slow_postgres[@]}")" \
        $(except_concurrent ./plugins/postgres/... "${routers[@]}" "${processes[@]}")
    concurrent
    usual_clusters
    goes_on computed
    demo
}

# in_idle_time replaces this shell by a command that gets only the processor time that nothing else
# needs. Linux may compare priorities only within a session. So the command gets its own session,
# and this session also gets the lowest priority.
in_idle_time() {
    exec setsid sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"' sh "$@"
}

# computed waits for the tests that only compute, and prints their results. From now on, these tests
# get as much processor time as everything else on this machine.
computed() {
    local status=0
    if grep -qx "$computing_job" <<<"$(jobs -rp)"; then
        { renice -n 0 -g "$computing_job" >&2 && echo 0 >"/proc/$computing_job/autogroup"; } 2>/dev/null || true
    fi
    wait "$computing_job" || status=$?
    cat "$results"
    return "$status"
}

# simulate simulates a number of clusters, beginning with the seed SEED. The Makefile must not see
# this variable: it would show only the cluster with this seed.
simulate() { make --no-print-directory sim SEED= SEEDS="$1" ARGS="-from ${SEED:-1} ${*:2}"; }

schedules() {
    run -timeout 30m ./supervisor/internal/testkit/modelcheck -states 500000
    run -timeout 30m ./supervisor/internal/testkit/sim -sim.drills 30 -sim.seeds 400
    goes_on simulate 2000
    goes_on simulate 400 -durability rollback
}

# newer_routers runs the main router tests with the products of Debian 13, if the distribution has
# older versions.
newer_routers() {
    command -v apt-get >/dev/null || return 0
    local newer
    newer=$(contrib/lab/routers13.sh)
    [[ $(haproxy -v) == "$("$newer/haproxy" -v)" ]] || PGVIGIL_TEST_HAPROXY=$newer/haproxy \
        PGVIGIL_TEST_KEEPALIVED=$newer/keepalived PGVIGIL_TEST_PGBOUNCER=$newer/pgbouncer \
        run -p 2 -timeout 15m -run 'Conformance|Switchover|Failover|Traffic|Lag|Restart|CutWhile|SlowHandshake|ConnectionsWait' \
        ./plugins/{haproxy,keepalived,pgbouncer} ./supervisor/internal/host/render
}

race() {
    needs_root "the tests of routers make network namespaces and give away rights"
    CGO_ENABLED=1 run -race -p 2 -timeout 30m "${pure[@]}" "${processes[@]}" "${routers[@]}"
    with_race two_packages ./plugins/postgres/...
}

needs_root() { [[ $EUID -eq 0 ]] || { step "$1: run make test as root"; exit 1; }; }

# programs builds the programs and copies them to a directory that every user can read. The nodes
# run as another user, who may not be able to read this checkout.
programs() {
    make --no-print-directory build
    needs_root "the tests of whole clusters make network namespaces"
    bin=$(mktemp -d /tmp/pgvigil-bin.XXXXXX)
    temporary+=("$bin")
    chmod 755 "$bin"
    cp -r build/. "$bin"
}

e2e() { PGVIGIL_BIN=$bin run -tags e2e,grpcnotrace -count=1 "$@" ./supervisor/e2e; }

# hosts prepares the file systems for hosts with their own systemd.
hosts() {
    PGVIGIL_TEST_SYSTEMD=${PGVIGIL_TEST_SYSTEMD:-$(contrib/lab/systemd.sh)}
    PGVIGIL_TEST_APT=${PGVIGIL_TEST_APT:-$(contrib/lab/systemd.sh --apt)}
    export PGVIGIL_TEST_SYSTEMD PGVIGIL_TEST_APT
}

# packages builds two versions of the packages, which the longer tests install on such hosts.
packages() { contrib/lab/packages.sh build/upgrade; }

# clusters runs the tests of whole clusters whose names match a pattern, four at a time.
clusters() {
    programs
    e2e -timeout 0 -parallel 4 -run "$1"
}

hostile() { clusters '^TestHostile$'; }
rolling() { clusters '^TestRollingFailures$'; }

upgrade() {
    PGVIGIL_TEST_RELEASES=${PGVIGIL_TEST_RELEASES:-$(contrib/lab/releases.sh | paste -sd:)}
    export PGVIGIL_TEST_RELEASES
    clusters '^TestUpgradeFromRelease$'
}

soak() {
    programs
    PGVIGIL_BIN=$bin goes_on go run ./supervisor/e2e/soak "$@"
}

# versions tests every supported version of PostgreSQL that this machine can get, or the versions in
# PGVIGIL_TEST_PG.
versions() {
    local PGVIGIL_TEST_PG
    PGVIGIL_TEST_PG=${wanted:-$(contrib/lab/postgres_versions.sh | paste -sd:)}
    export PGVIGIL_TEST_PG PGVIGIL_TEST_VERSIONS=all
    run -p 2 -parallel 6 -timeout 40m ./plugins/postgres/...
    clusters 'Faults$|^TestMajorUpgrade$'
    newer_routers
}

# These tests run in virtual machines, and use so much CPU time that no other test can run beside
# them.
emulated=(TestWallClockSteps TestWatchdog TestWatchdogPackaged)

machines() {
    qemu-system-x86_64 -device help 2>/dev/null | grep virtio-9p-pci >/dev/null || { step "machines: this needs debootstrap, and a QEMU that can offer files (9p)"; exit 1; }
    programs
    hosts
    packages
    PGVIGIL_TEST_KERNEL=${PGVIGIL_TEST_KERNEL:-$(contrib/lab/kernel.sh)}
    export PGVIGIL_TEST_KERNEL
    e2e -timeout 60m -parallel 1 -run "$(any_of "${emulated[@]}")"
}

# selinux runs a script, and no Go tests.
selinux() {
    needs_root "the SELinux test prepares a system for a virtual machine"
    packages
    goes_on contrib/lab/selinux.sh build/upgrade/0.1.0/*.deb
}

# fuzz gives random input to every parser. Go saves an input that fails in testdata/fuzz of the
# package, and the ordinary tests then use this input too.
fuzz() {
    local file name
    while IFS=: read -r file name; do
        goes_on go test -run '^$' -fuzz "^$name\$" -fuzztime "${PGVIGIL_FUZZ:-1m}" "./${file%/*}"
    done < <(git grep -oE 'func Fuzz[A-Za-z]+' -- '*_test.go' | sed 's/func //')
}

usual_clusters() {
    clusters_except . "${emulated[@]}" "${slow_clusters[@]}" "${slower_clusters[@]}" TestHostile TestRollingFailures TestMajorUpgrade TestUpgradeFromRelease
}

demo() { goes_on build/pgvigil demo --script; }

cluster() { usual_clusters; demo; }

# named_clusters runs the tests of whole clusters with the given names. Some install packages.
named_clusters() {
    if command -v debootstrap >/dev/null; then packages; fi
    clusters_except "$(any_of "$@")"
}

slow() {
    two_packages -run "$(any_of "${slow_postgres[@]}")" ./plugins/postgres
    named_clusters "${slow_clusters[@]}" "${slower_clusters[@]}"
}

# clusters_except runs the tests of whole clusters that match a pattern. It leaves out the tests that
# the other arguments name, and those for which this machine lacks a program.
clusters_except() {
    programs
    local without=("${@:2}") parts=''
    if command -v debootstrap >/dev/null; then
        hosts
    else
        step "debootstrap is not installed, so the tests on hosts with their own systemd do not run, nor those of restores"
        without+=(TestSystemd 'TestQuickstart.*' TestClassicSite TestByHand TestAnsible)
        parts='|^TestTroubleshoot$/./restored|^TestTroubleshoot$/./point_in_time'
    fi
    if ! { command -v prometheus && command -v prometheus-postgres-exporter; } >/dev/null; then
        step "Prometheus and postgres_exporter are not installed, so the tests of alerts and dashboards do not run"
        without+=(TestAlertRules)
        parts+='|^TestCommandsAndNotifications$/^monitoring'
    fi
    if ! command -v chromium chromium-browser google-chrome >/dev/null; then
        step "Chromium is not installed, so the tests of the web console do not run"
        parts+='|^(TestTraffic|TestCertificatesExpire)$/^web_console$'
    fi
    if command -v apt-get >/dev/null; then
        PGVIGIL_TEST_PATRONI=${PGVIGIL_TEST_PATRONI:-$(contrib/lab/postgres17.sh --patroni | tail -1)}
        export PGVIGIL_TEST_PATRONI
    else
        without+=(TestImportRunning TestMoveFromPatroni)
    fi
    e2e -timeout 60m -parallel 4 -run "$1" -skip "$(any_of "${without[@]}")$parts"
}

# sample runs a part of the longer tests. The content of the source decides which part, so a run can
# be repeated.
sample() {
    local tree number
    tree=$(git rev-parse 'HEAD^{tree}')
    number=$((16#${tree:0:7} % 23))
    step "sample $number of 0 to 22"
    case $number in
    0) SEED=$((16#${tree:0:7})) schedules ;;
    1) newer_routers ;;
    2) PGVIGIL_FUZZ=5s fuzz ;;
    3) rolling ;;
    1[2-9] | 2[0-2]) named_clusters "${slow_clusters[number - 12]}" ;;
    *) PGVIGIL_HOSTILE=$((number - 4))/8 hostile ;;
    esac
}

# in_memory starts this script again with its own /tmp in memory, if there is enough memory. The
# clusters of the tests flush their disks all the time, and this is faster in memory.
in_memory() {
    local room
    room=$(awk '/^MemAvailable/ {print int($2 / 1048576)}' /proc/meminfo)
    [[ $EUID -eq 0 && -z ${PGVIGIL_IN_MEMORY:-} && $room -ge 12 ]] || return 0
    case "$(pwd -P) $(go env GOCACHE GOMODCACHE)" in */tmp/*) return 0 ;; esac
    export PGVIGIL_IN_MEMORY=1
    exec unshare --mount sh -c 'mount -t tmpfs -o mode=1777 tmpfs /tmp && exec "$@"' sh contrib/setup/test.sh "$@"
}

in_memory "$@"
wanted=${PGVIGIL_TEST_PG:-}
if [[ ${1:-all} != check ]]; then
    export PGVIGIL_TEST_PG=${PGVIGIL_TEST_PG:-$(servers)}
    step "PostgreSQL from ${PGVIGIL_TEST_PG//:/, }"
fi
case ${1:-all} in
all | check | processes | routers | cluster | concurrent | slow | schedules | versions | upgrade | rolling | hostile | race | machines | selinux | fuzz | sample) "${1:-all}" ;;
soak) soak "${@:2}" ;;
long) slow; schedules; versions; upgrade; rolling; race; machines; selinux; fuzz; hostile ;;
*) sed -n '/^#   test.sh/s/^# *//p' "$0" >&2; exit 2 ;;
esac
printf '%s\n' "${took[@]:0:200}" | cut -c1-150 >&2
for what in "${failed[@]}"; do step "FAILED: ${what:0:300}"; done
for what in "${failed_tests[@]}"; do step "${what:0:400}"; done
[[ ${#failed[@]} -eq 0 ]] || exit 1
step passed
