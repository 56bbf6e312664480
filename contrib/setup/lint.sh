#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Checks the source without running a cluster.

set -euo pipefail
cd "$(dirname "$0")/../.."
. contrib/setup/goflags.sh

step() { echo "lint: $*" >&2; }

step gofmt
unformatted=$(git ls-files '*.go' | xargs gofmt -l)
[[ -z $unformatted ]] || { echo "gofmt would change: $unformatted" >&2; exit 1; }

step "go vet"
go vet ./...
go vet -tags e2e,grpcnotrace ./supervisor/...

step golangci-lint
go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0 run ./...

step "pyflakes and mypy"
contrib/setup/packages.sh lint
git ls-files '*.py' | xargs /usr/bin/python3 -m pyflakes
git ls-files '*.py' | xargs /usr/bin/python3 -m mypy --strict --cache-dir=/dev/null --ignore-missing-imports

step "unit files"
contrib/setup/units.sh

step "buf lint"
buf() { (cd proto && go run github.com/bufbuild/buf/cmd/buf@v1.75.0 "$@"); }
buf lint

for baseline in proto/releases/*.binpb; do
    step "buf breaking against $baseline"
    buf breaking --against "${baseline#proto/}"
done

step "generated code"
contrib/setup/generate.sh
git diff --exit-code -- proto docs/rules.md docs/configuration.md supervisor/internal/config/schemas || { echo "the generated code is not up to date: run make generate" >&2; exit 1; }

step govulncheck
# govulncheck downloads its database of vulnerabilities. Without the network, this step checks
# nothing.
if out=$(go run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./... 2>&1); then echo "$out" | tail -1
elif grep -qE 'fetching vulnerabilities|no such host|connect|dial|timeout|403|Forbidden' <<<"$out"; then step "govulncheck could not download its database, so nothing was checked"
else echo "$out" >&2; exit 1; fi
