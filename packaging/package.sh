#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds the DEB and RPM packages in build/ from the programs in build/ARCH (nfpm.yaml), and the RPM
# package with the SELinux policy. The script first creates the manual pages and the other files in
# build/package.
#   VERSION=… SOURCE_DATE_EPOCH=… package.sh ARCH…    with PACKAGERS=deb, builds no RPM
#   VERSION=… SOURCE_DATE_EPOCH=… package.sh --only DIR ARCH…
#       builds the packages in DIR, from the files of an earlier run
# SIGN_KEY, SIGN_PASSPHRASE and REPOSITORY are explained in docs/packages.md.

set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

readonly nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.43.0
readonly out=build/package
readonly share=$out/root/usr/share
readonly packagers=${PACKAGERS:-deb rpm}

# shellcheck source=packaging/publish.sh
. packaging/publish.sh

# pgvigil runs the command pgvigil on this machine, also if the packages are for another
# architecture.
pgvigil() { go run -trimpath ./supervisor/cmd/pgvigil "$@"; }

manual() {
    mkdir -p "$share"/man/man{1,8}
    pgvigil gen man "$share/man/man1"
    cp packaging/man/*.8 "$share/man/man8"
    gzip -9n "$share"/man/man?/*
}

# installed prints where a file of the repository is below /usr/share/doc/pgvigil.
installed() { sed -E 's,^(docs|contrib)/,,; s,^CHANGELOG\.md,changelog.gz,' <<<"$1"; }

# documents copies the manual and what it links to, and adjusts the links. A link to a file that is
# not installed becomes plain text.
documents() {
    local doc=$share/doc/pgvigil sources=(SECURITY.md plugins/*/README.md) page link target
    cp -r docs/* contrib/{ansible,examples,monitoring} "$doc"
    cp --parents "${sources[@]}" "$doc"
    chmod -R go=rX "$doc"
    find "${sources[@]}" docs contrib/{ansible,examples,monitoring} -name '*.md' | while read -r page; do
        { grep -oP '\]\(\K[\w./-]+(?=[)#])' "$page" || true; } | sort -u | while read -r link; do
            target=$doc/$(installed "$(realpath -m --relative-to=. "$(dirname "$page")/$link")")
            if [[ -e $target ]]; then
                echo "s,\]\($link([)#]),]($(realpath --relative-to="$(dirname "$doc/$(installed "$page")")" "$target")\1,g"
            else
                echo "s,\[([^][]*)\]\($link(#[^)]*)?\),\1,g"
            fi
        done | sed -E -i -f - "$doc/$(installed "$page")"
    done
}

completions() {
    mkdir -p "$share"/{bash-completion/completions,fish/vendor_completions.d}
    pgvigil completion bash >"$share/bash-completion/completions/pgvigil"
    pgvigil completion fish >"$share/fish/vendor_completions.d/pgvigil.fish"
    pgvigil completion zsh >"$out/_pgvigil"
}

# settings writes the file with kernel settings, which administrators can copy to /etc/sysctl.d.
settings() {
    mkdir -p "$share/pgvigil"
    pgvigil render sysctl --config contrib/examples/three-hosts/mdw.hcl >"$share/pgvigil/90-pgvigil.conf"
}

# templates writes the units for further clusters on the same host. The instance NAME reads its
# configuration from /etc/pgvigil/NAME. All instances share /run/pgvigil, which systemd keeps because
# of RuntimeDirectoryPreserve.
templates() {
    local units=usr/lib/systemd/system unit
    mkdir -p "$out/root/$units"
    for unit in pgvigil pgvigil-dcs pgvigil-tickle; do
        sed -E -e 's|^Description=.*|& (%i)|' \
            -e 's|--config /etc/pgvigil|&/%i|' \
            -e 's|/vrrp|&-%i|g' -e 's|\bkeepalived\.service|keepalived-%i.service|' \
            -e 's/\b(pgvigil(-dcs|-tickle)?)\.service/\1@%i.service/g' \
            "packaging/root/$units/$unit.service" >"$out/root/$units/$unit@.service"
    done
}

changelog() {
    mkdir -p "$share/doc/pgvigil"
    gzip -9nc CHANGELOG.md >"$share/doc/pgvigil/changelog.gz"
    cat >"$out/changelog.yaml" <<YAML
- semver: "$VERSION"
  date: $(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)
  packager: pgvigil <packages@pgvigil.invalid>
  deb:
    urgency: medium
    distributions: [unstable]
  changes:
    - note: See /usr/share/doc/pgvigil/changelog.gz for the changes.
YAML
}

# modules prints the path, the version and the directory of each library in the programs.
modules() {
    go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./supervisor/cmd/... ./plugins/... | LC_ALL=C sort -u
}

# materials prints the software bill of materials in the CycloneDX format.
materials() {
    local module version
    printf '{"bomFormat":"CycloneDX","specVersion":"1.5","version":1,\n'
    printf '"metadata":{"component":{"type":"application","name":"pgvigil","version":"%s","purl":"pkg:golang/github.com/pgvigil/pgvigil@%s"}},\n' "$VERSION" "$VERSION"
    printf '"components":[{"type":"library","name":"std","version":"%s","purl":"pkg:golang/std@%s"}' "$(go env GOVERSION)" "$(go env GOVERSION | sed s/^go//)"
    modules | while read -r module version _; do
        printf ',\n{"type":"library","name":"%s","version":"%s","purl":"pkg:golang/%s@%s"}' "$module" "$version" "$module" "$version"
    done
    printf ']}\n'
}

# licenses prints the licenses of the libraries in the programs.
licenses() {
    local module version dir files
    modules | while read -r module version dir; do
        mapfile -t files < <(find "$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) | LC_ALL=C sort)
        [[ ${#files[@]} -gt 0 ]] || { echo "package: no license in $dir" >&2; return 1; }
        printf '\n==== %s %s ====\n\n' "$module" "$version"
        cat "${files[@]}"
    done
    printf '\n==== Go ====\n\n'
    cat "$(go env GOROOT)/LICENSE"
}

# configuration prints nfpm.yaml with an entry for each directory that has "pgvigil" in its path. rpm
# removes only the directories that a package lists. The other directories belong to the system.
configuration() {
    find packaging/root "$out/root" -type d -printf '/%P\n' | grep pgvigil | LC_ALL=C sort -u |
        sed 's/.*/  - {dst: "&", type: dir}/' | sed '/^contents:/r /dev/stdin' nfpm.yaml
}

shared() {
    rm -rf "$out" build/pgvigil_*.deb build/pgvigil-*.rpm
    mkdir -p "$share"
    manual
    completions
    settings
    templates
    changelog
    documents
    licenses | gzip -9n >"$out/third-party-licenses.gz"
    materials >"$share/doc/pgvigil/bom.cdx.json"
    configuration >"$out/nfpm.yaml"
}

[[ -z ${REPOSITORY:-} ]] || check_repository
[[ -z ${SIGN_KEY:-} ]] || open_key
target=build/
if [[ $1 == --only ]]; then target=$2; shift 2; else shared; fi
for arch in "$@"; do
    for packager in $packagers; do
        ARCH=$arch go run "$nfpm" package --config "$out/nfpm.yaml" --packager "$packager" --target "$target"
    done
done
# The policy is for every architecture.
if [[ $packagers == *rpm* ]]; then
    go run "$nfpm" package --config packaging/selinux/nfpm.yaml --packager rpm --target "$target"
fi
[[ -z ${REPOSITORY:-} ]] || publish "$target"
