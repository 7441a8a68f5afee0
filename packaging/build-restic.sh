#!/usr/bin/env bash
# build-restic.sh [amd64|arm64]: builds the pinned restic, once per machine. Prints a directory with the
# program, `restic`, and the licences of all that is linked into it, `licenses`.
set -euo pipefail

MODULE=github.com/restic/restic
VERSION=0.18.1 # Also in test/support/install-pinned.sh.
# Covers the module's go.sum, and so its dependencies.
CHECKSUM='h1:XmTfPA6+cUP2hPKXjUhHTj0GNfoWM1G1uhf+Ssg/j1M='

die() { echo "build-restic.sh: $*" >&2; exit 1; }

licenses() { # licenses SOURCE
  local name dir
  {
    echo "$(go env GOVERSION) $(go env GOROOT)"
    go list -C "$1" "${flags[@]}" -deps -f '{{with .Module}}{{.Path}} {{.Dir}}{{end}}' ./cmd/restic | LC_ALL=C sort -u
  } | while read -r name dir; do
    printf '\n======== %s\n\n' "$name"
    find "$dir/" -maxdepth 1 -type f -iregex '.*/\(licen[cs]e\|notice\|copying\)[^/]*' -print0 | LC_ALL=C sort -z | xargs -0r cat
  done
}

command -v go >/dev/null || die "building restic requires Go 1.23 or later in PATH (https://go.dev/dl)"
architecture=${1:-$(go env GOHOSTARCH)}
export CGO_ENABLED=0 GOOS=linux GOARCH=$architecture
flags=(-mod=readonly -trimpath -tags disable_grpc_modules)
out=${XDG_CACHE_HOME:-$HOME/.cache}/swarm-ts/restic-$VERSION-$(go env GOVERSION | cut -d' ' -f1)-$architecture

mkdir -p "$out"
exec 9>"$out/lock" && flock 9
if [ ! -x "$out/restic" ]; then
  echo "==> building restic $VERSION for $architecture, which takes a few minutes once" >&2
  download=$(go mod download -json "$MODULE@v$VERSION") || die "cannot download restic: $download"
  [[ $download = *"\"Sum\": \"$CHECKSUM\""* ]] || die "the source of restic does not have the checksum $CHECKSUM: $download"
  source=$(go env GOMODCACHE)/$MODULE@v$VERSION
  nice go build -C "$source" "${flags[@]}" -ldflags '-s -w' -o "$out/restic.new" ./cmd/restic
  licenses "$source" >"$out/licenses"
  mv "$out/restic.new" "$out/restic"
fi
echo "$out"
