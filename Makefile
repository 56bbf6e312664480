# SPDX-License-Identifier: Apache-2.0

# A later commit always has a higher version.
VERSION  ?= 0.1.0-dev.$(shell TZ=UTC0 git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd+%h --abbrev=12 2>/dev/null || echo 0)
LDFLAGS  := -s -w -X main.version=$(VERSION)
# Without gRPC's own traces (grpcnotrace), the linker can leave out unused methods. This makes
# pgvigild 14 % smaller, on disk and in memory.
GOBUILD  := go build -trimpath -buildvcs=false -tags grpcnotrace -ldflags '$(LDFLAGS)'
BUILD    := build
PLUGINS  := $(patsubst plugins/%/main.go,%,$(wildcard plugins/*/main.go))
ARCHS    ?= amd64 arm64
export CGO_ENABLED = 0

.PHONY: demo check test hostile test-long soak lint sim modelcheck generate build package package-check bench bench-peers

demo: ## run a cluster of three nodes on this machine, with a live view; ARGS=--script plays a fixed story
	@contrib/setup/packages.sh demo
	@$(MAKE) --no-print-directory build
	@$(BUILD)/pgvigil demo $(ARGS)

check: ## run the tests that need neither root nor a server; they take about four minutes
	@contrib/setup/test.sh check

test: ## install what the tests need, then run the whole test suite (root)
	@contrib/setup/packages.sh test
	@contrib/setup/test.sh $(ARGS)

hostile: ## test clusters in unusual states that administrators and applications cause, with every disturbance (root); SCOPE=each tests a part
	@contrib/setup/packages.sh test
	@PGVIGIL_HOSTILE=$(or $(SCOPE),all) contrib/setup/test.sh hostile

test-long: ## run the tests that take hours: all versions of PostgreSQL, upgrades from earlier releases, the race detector, virtual machines, unusual states (root)
	@contrib/setup/packages.sh long
	@PGVIGIL_HOSTILE=$(or $(SCOPE),each) contrib/setup/test.sh $(or $(ARGS),long)

soak: ## run one long-lived cluster with pgbench, pgBackRest and a subscriber under random faults (root); ARGS=-h lists the options
	@contrib/setup/packages.sh test
	@contrib/setup/test.sh soak $(ARGS)

lint: ## check the formatting, the linters, the generated code and known vulnerabilities
	@contrib/setup/lint.sh

SEEDS ?= 10000
sim: ## simulate SEEDS clusters with random faults, for each durability; SEED=n shows one cluster in detail
	@go run ./supervisor/internal/testkit/sim/chaos -seeds $(SEEDS) -seed $(or $(SEED),0) $(ARGS)

modelcheck: ## check every sequence of events in a small cluster with quorum durability; ARGS='-scope election -states 1000000' limits the search
	@go test ./supervisor/internal/testkit/modelcheck -count=1 -v -timeout 0 -run TestCore $(or $(ARGS),-states 0)

generate: ## generate the code of the protocol, the rule table and the tables of settings
	@contrib/setup/generate.sh

build: ## build all programs into build/
	@umask 022 && mkdir -p $(BUILD)/plugins
	umask 022 && $(GOBUILD) -o $(BUILD)/ ./supervisor/cmd/...
	@umask 022; for p in $(PLUGINS); do \
	  $(GOBUILD) -o $(BUILD)/plugins/pgvigil-plugin-$$p ./plugins/$$p || exit 1; \
	done

package package-check: export SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
package: ## build the RPM and DEB packages for each of ARCHS into build/; SIGN_KEY=file signs, REPOSITORY=dir builds repositories (docs/packages.md)
	@for a in $(ARCHS); do GOARCH=$$a $(MAKE) --no-print-directory build BUILD=$(BUILD)/$$a || exit 1; done
	@VERSION='$(VERSION)' packaging/package.sh $(ARCHS)

package-check: package ## check the packages: linters, reproducible builds, signatures, installation, upgrade and removal (Debian or Ubuntu, root)
	@contrib/setup/packages.sh package
	@VERSION='$(VERSION)' contrib/lab/packages_check.sh

bench: ## measure the figures of docs/benchmarks.md on this machine; ARGS=routers measures the router plugins
	@contrib/setup/packages.sh test
	@$(MAKE) --no-print-directory build
	@contrib/setup/bench.sh $(ARGS)

bench-peers: ## compare whole deployments of pgvigil and Patroni under the same faults (root); ARGS='-peers pgvigil -n 20' measures only pgvigil
	@contrib/setup/packages.sh peers
	@$(MAKE) --no-print-directory build
	@contrib/setup/bench.sh peers $(ARGS)
