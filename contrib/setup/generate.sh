#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Generates the Go code of the protocol, docs/rules.md, the schemas of the plugins, and the tables
# in docs/configuration.md, docs/patroni-reference.md and docs/metrics.md.

set -euo pipefail
cd "$(dirname "$0")/../.."

tools=$(mktemp -d)
trap 'rm -rf "$tools"' EXIT
GOBIN=$tools go install google.golang.org/protobuf/cmd/protoc-gen-go
GOBIN=$tools go install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.2
(cd proto && PATH=$tools:$PATH go run github.com/bufbuild/buf/cmd/buf@v1.75.0 generate)
go run ./supervisor/cmd/pgvigil rules --markdown >docs/rules.md
go test ./supervisor/internal/config -run '^TestPluginSchemas$' -update
go test ./supervisor/internal/config -run '^TestReferenceTables$' -update # with the new schemas
go test ./supervisor/internal/config/patroni -run '^TestDocumentation$' -update
go test ./supervisor/internal/api -run '^TestMetricsTable$' -update
