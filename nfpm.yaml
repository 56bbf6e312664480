# SPDX-License-Identifier: Apache-2.0
# "make package" builds the packages with this file. packaging/package.sh adds the directories of
# pgvigil in packaging/root and build/package/root to the contents.
name: pgvigil
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: semver
release: "1"
section: database
priority: optional
maintainer: pgvigil <packages@pgvigil.invalid>
homepage: https://github.com/pgvigil/pgvigil
description: |
  high availability for PostgreSQL
  A supervisor runs on each host. The supervisors elect a leader, replace a
  failed primary, and make the old primary a standby of the new one. They
  store the state of the cluster in etcd.
  Also install the server package of PostgreSQL. It creates the user postgres.
license: Apache-2.0
changelog: build/package/changelog.yaml
# The same commit always gives identical packages. SOURCE_DATE_EPOCH sets the time stamps, and umask
# sets the permissions.
umask: 0o022
rpm:
  summary: High availability for PostgreSQL
  buildhost: localhost
  compression: zstd
  signature:
    key_file: ${SIGN_KEY}

contents:
  - src: build/${ARCH}/pgvigil
    dst: /usr/bin/pgvigil
    expand: true
  - src: build/${ARCH}/pgvigild
    dst: /usr/bin/pgvigild
    expand: true
  - src: build/${ARCH}/pgvigil-launcher
    dst: /usr/libexec/pgvigil/pgvigil-launcher
    expand: true
  - src: build/${ARCH}/pgvigil-dcs
    dst: /usr/libexec/pgvigil/pgvigil-dcs
    expand: true
  - src: build/${ARCH}/pgvigil-tickle
    dst: /usr/libexec/pgvigil/pgvigil-tickle
    expand: true
  - src: build/${ARCH}/plugins/pgvigil-plugin-{etcd,postgres,haproxy,keepalived,pgbouncer,exec}
    dst: /usr/libexec/pgvigil/plugins/
    expand: true
  # All files in these directories: units, rules, manual pages, completions and others.
  - src: packaging/root/usr
    dst: /usr
  - src: build/package/root/usr
    dst: /usr
  # An alias for the unit, with the name of the program.
  - src: pgvigil.service
    dst: /usr/lib/systemd/system/pgvigild.service
    type: symlink
  - dst: /etc/pgvigil
    type: dir
    file_info:
      mode: 0750
      group: postgres
  - dst: /usr/libexec/pgvigil
    type: dir
  - dst: /usr/libexec/pgvigil/plugins
    type: dir

  - src: build/package/_pgvigil
    dst: /usr/share/zsh/vendor-completions/_pgvigil
    packager: deb
  - src: packaging/debian/copyright
    dst: /usr/share/doc/pgvigil/copyright
    packager: deb
  - src: build/package/third-party-licenses.gz
    dst: /usr/share/doc/pgvigil/third-party-licenses.gz
    packager: deb
  - src: packaging/debian/lintian-overrides
    dst: /usr/share/lintian/overrides/pgvigil
    packager: deb

  - src: build/package/_pgvigil
    dst: /usr/share/zsh/site-functions/_pgvigil
    packager: rpm
  - dst: /usr/share/licenses/pgvigil
    type: dir
    packager: rpm
  - src: LICENSE
    dst: /usr/share/licenses/pgvigil/LICENSE
    type: license
    packager: rpm
  - src: build/package/third-party-licenses.gz
    dst: /usr/share/licenses/pgvigil/third-party-licenses.gz
    type: license
    packager: rpm

scripts:
  postinstall: packaging/scripts/postinstall.sh
  preremove: packaging/scripts/preremove.sh
  postremove: packaging/scripts/postremove.sh

overrides:
  deb:
    # Any of these packages is enough. If none is installed, apt installs the first one.
    recommends:
      - postgresql | postgresql-18 | postgresql-17 | postgresql-16 | postgresql-15 | postgresql-14 | postgresql-13
    suggests:
      - haproxy
      - keepalived
      - pgbouncer
      - polkitd
  rpm:
    depends:
      - /bin/sh
    # dnf would install a recommended server also beside PGDG's packages or a build from source.
    suggests:
      - postgresql-server
      - haproxy
      - keepalived
      - pgbouncer
      - polkit
