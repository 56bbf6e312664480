# SPDX-License-Identifier: Apache-2.0
version: "2"
run:
  build-tags: [e2e, grpcnotrace]
  timeout: 15m
linters:
  default: none
  enable: [depguard, errcheck, forbidigo, govet, ineffassign, staticcheck, unused, sloglint, nolintlint]
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
    sloglint:
      no-mixed-args: true
      static-msg: true
      msg-style: lowercased
      key-naming-case: snake
    staticcheck:
      checks: [all, -QF1008, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for a condition, not for a time
        - pattern: ^fmt\.Print(f|ln)?$
          msg: standard output belongs to the handshake of plugins and to the data of the CLI; write to a given writer
        - pattern: ^pgconf\.(WriteConfigFiles|WritePasswords|ReplaceAutoConf|AdoptSettings|RemoveStandbyTimeouts)$
          msg: only package settings writes the configuration files of PostgreSQL
    depguard:
      # What each package may import, and why.
      rules:
        core:
          files: ["**/supervisor/internal/core/*.go", "**/supervisor/internal/cluster/*.go", "!$test"]
          list-mode: strict
          allow: [cmp, errors, fmt, iter, maps, slices, strconv, strings, github.com/pgvigil/pgvigil/supervisor/internal/cluster]
        operation: # pure like the core; time only for its types
          files: ["**/supervisor/internal/operation/*.go", "!$test"]
          list-mode: strict
          allow:
            - cmp
            - fmt
            - slices
            - strconv
            - strings
            - time
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
        sim: # no clock, and random numbers from a seed only
          files: ["**/supervisor/internal/testkit/sim/*.go", "!$test"]
          list-mode: strict
          allow:
            - cmp
            - container/heap
            - fmt
            - maps
            - math/rand
            - runtime
            - slices
            - strconv
            - strings
            - sync
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
            - github.com/pgvigil/pgvigil/supervisor/internal/operation
            - github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcsmodel
            - github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel
        pgmodel: # no clock, no randomness at all
          files: ["**/supervisor/internal/testkit/pgmodel/*.go", "!$test"]
          list-mode: strict
          allow:
            - slices
            - github.com/pgvigil/pgvigil/plugins/sdk/shared/syncnames
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
        dcsmodel: # the same
          files: ["**/supervisor/internal/testkit/dcsmodel/*.go", "!$test"]
          list-mode: strict
          allow:
            - fmt
            - slices
            - strings
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
        modelcheck: # no clock, no randomness at all
          files: ["**/supervisor/internal/testkit/modelcheck/*.go", "!$test"]
          list-mode: strict
          allow:
            - crypto/sha256
            - fmt
            - reflect
            - slices
            - strings
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
            - github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcsmodel
            - github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel
        loop:
          files: ["**/supervisor/internal/loop/*.go", "!$test"]
          deny:
            - {pkg: github.com/hashicorp/go-plugin, desc: the loop calls plugins through its own interfaces}
            - {pkg: google.golang.org/grpc, desc: the loop calls plugins through its own interfaces}
            - {pkg: github.com/pgvigil/pgvigil/proto, desc: the loop calls plugins through its own interfaces}
            - {pkg: github.com/hashicorp/hcl, desc: the loop gets its settings from core.Policy}
            - {pkg: os/exec, desc: the loop starts no programs}
        dcs: # knows neither the loop nor the plugins
          files: ["**/supervisor/internal/dcs/*.go", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - github.com/pgvigil/pgvigil/plugins/sdk/shared
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
            - github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata
            - github.com/pgvigil/pgvigil/supervisor/internal/report/status
        peers:
          files: ["**/supervisor/internal/peers/*.go", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - golang.org/x/sys/unix
            - github.com/pgvigil/pgvigil/plugins/sdk/shared
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
        pluginhost:
          files: ["**/supervisor/internal/pluginhost/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/pgvigil/pgvigil/plugins/sdk/shared, github.com/pgvigil/pgvigil/supervisor/internal/config/schema]
          deny:
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/loop, desc: the plugin host does not depend on its callers}
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/config, desc: the plugin host gets blocks that are already decoded}
            - {pkg: github.com/pgvigil/pgvigil/plugins, desc: supervisor and plugins share the protocol and plugins/sdk/shared only}
        config:
          files: ["**/supervisor/internal/config/*.go", "!$test"]
          deny:
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/pluginhost, desc: reading a configuration starts nothing}
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/loop, desc: reading a configuration starts nothing}
            - {pkg: google.golang.org/grpc, desc: the package uses its own schema types}
        pgbin:
          files: ["**/supervisor/internal/host/pgbin/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd]
        setup: # writes text and files; package cli checks and prints them
          files: ["**/supervisor/internal/host/setup/*.go", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - github.com/hashicorp/hcl/v2
            - github.com/zclconf/go-cty/cty
            - github.com/pgvigil/pgvigil/plugins/sdk/shared
            - github.com/pgvigil/pgvigil/supervisor/internal/host/authority
            - github.com/pgvigil/pgvigil/supervisor/internal/config
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
            - github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin
            - github.com/pgvigil/pgvigil/supervisor/internal/text/phrase
            - github.com/pgvigil/pgvigil/supervisor/internal/host/platform
            - github.com/pgvigil/pgvigil/supervisor/internal/report/failure
            - github.com/pgvigil/pgvigil/supervisor/internal/host/account
        patroni: # turns values into text; package cli asks the running servers
          files: ["**/supervisor/internal/config/patroni/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/pgvigil/pgvigil/supervisor/internal/text/phrase]
          deny:
            - {pkg: net/http, desc: the package needs no network}
            - {pkg: github.com/pgvigil/pgvigil, desc: package config imports this package}
        cli: # flags and printing, and the packages that commands use
          files:
            - "**/supervisor/cmd/pgvigil/*.go"
            - "**/supervisor/internal/cli/**"
            - "**/supervisor/internal/host/**"
            - "**/supervisor/internal/api/client/*.go"
            - "!$test"
          deny:
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/loop, desc: commands reach the supervisor through its REST interface}
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/daemon$, desc: commands reach the supervisor through its REST interface}
        doctor:
          files: ["**/supervisor/internal/host/doctor/*.go", "!$test"]
          deny:
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/cli, desc: the doctor does not depend on its callers}
            - {pkg: google.golang.org/grpc, desc: the doctor calls plugins through the plugin host}
        render: # turns values into text, and needs no files and no network
          files: ["**/supervisor/internal/host/render/*.go", "!$test"]
          list-mode: strict
          allow: [fmt, hash/fnv, maps, net$, net/netip, path/filepath, slices, strconv, strings, text/template,
            github.com/pgvigil/pgvigil/supervisor/internal/host/platform]
        story: # pure functions
          files: ["**/supervisor/internal/report/story/*.go", "!$test"]
          list-mode: strict
          allow:
            - cmp
            - fmt
            - slices
            - strings
            - time
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
            - github.com/pgvigil/pgvigil/supervisor/internal/report/events
            - github.com/pgvigil/pgvigil/supervisor/internal/text/phrase
            - github.com/pgvigil/pgvigil/supervisor/internal/report/status
        health: # pure functions
          files: ["**/supervisor/internal/report/health/*.go", "!$test"]
          list-mode: strict
          allow:
            - cmp
            - fmt
            - slices
            - strings
            - time
            - github.com/pgvigil/pgvigil/supervisor/internal/cluster
            - github.com/pgvigil/pgvigil/supervisor/internal/core
            - github.com/pgvigil/pgvigil/supervisor/internal/operation
            - github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata
            - github.com/pgvigil/pgvigil/supervisor/internal/text/phrase
            - github.com/pgvigil/pgvigil/supervisor/internal/report/status
        supervisor:
          files: ["**/supervisor/**/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/pgvigil/pgvigil/plugins/sdk/shared]
          deny:
            - {pkg: github.com/pgvigil/pgvigil/plugins, desc: supervisor and plugins share the protocol and plugins/sdk/shared only}
        shipped: # pgvigil demo contains the lab
          files:
            - "**/supervisor/**/*.go"
            - "!**/supervisor/internal/testkit/lab/vm/**"
            - "!$test"
          deny:
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm, desc: tests give the lab its virtual machines}
            - {pkg: github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/seccomp, desc: tests confine the processes of the lab}
        shared: # for the supervisor, its launcher, and every plugin
          files: ["**/plugins/sdk/shared/**/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/pgvigil/pgvigil/plugins/sdk/shared]
        sdk:
          files: ["**/plugins/sdk/*.go", "!$test"]
          deny:
            - {pkg: github.com/hashicorp/hcl, desc: every plugin of a third party would get this dependency}
            - {pkg: go.etcd.io/etcd, desc: every plugin of a third party would get this dependency}
            - {pkg: github.com/jackc/pgx, desc: every plugin of a third party would get this dependency}
        postgres-owners: # settings, roles and slots each have one owner
          files: ["**/plugins/postgres/internal/{settings,roles,slots}/*.go", "!$test"]
          deny:
            - {pkg: github.com/pgvigil/pgvigil/plugins/postgres/internal/settings, desc: package server connects the owners}
            - {pkg: github.com/pgvigil/pgvigil/plugins/postgres/internal/roles, desc: package server connects the owners}
            - {pkg: github.com/pgvigil/pgvigil/plugins/postgres/internal/slots, desc: package server connects the owners}
            - {pkg: google.golang.org/grpc, desc: package server chooses the status of an error}
  exclusions:
    presets: [std-error-handling]
    rules:
      - path: plugins/postgres/internal/process/datadir_processes\.go
        linters: [forbidigo]
        text: not for a time # a process between two system calls gives no event to wait for
      - path: plugins/postgres/internal/settings/
        linters: [forbidigo]
        text: only package settings
      - path: _test\.go
        linters: [forbidigo]
        text: standard output
      - path: (supervisor/internal/cli|supervisor/cmd|supervisor/e2e/bench|plugins/sdk/manual_start\.go)
        linters: [forbidigo]
        text: standard output
