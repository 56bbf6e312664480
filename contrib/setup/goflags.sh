# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Tests and linters use the flags of make build, so that each library is compiled only once. They
# link without debug information, which is faster, and leave go vet to make lint.
export CGO_ENABLED=0
GOFLAGS="-trimpath -buildvcs=false -tags=grpcnotrace -ldflags=-s -vet=off $(go env GOFLAGS)"
export GOFLAGS
