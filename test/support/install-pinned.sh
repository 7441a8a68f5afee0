#!/usr/bin/env bash
# install-pinned.sh PROGRAM...: installs programs that Debian 12 lacks, once per version, and links them
# into $PINNED. That directory is not in PATH, so only the tests that ask for a program see it.
set -euo pipefail

PINNED=/usr/local/lib/swarm-ts-tests/pinned # Also in tools.ts.
CACHE=$PINNED/versions
declare -A PACKAGES=(
  [traefik]=traefik=3.7.1
  [caddy]=caddy=2.11.2
  [docker]=docker-cli=29.5.2
  [docker-buildx]=docker-buildx=0.34.1
  # Newer versions require buildx 0.17, and conda-forge's build reports v0.0.0.
  [docker-compose]=docker-compose=2.40.1
  [buildkitd]=buildkit=0.35.1
  [haproxy]=haproxy=trixie # 3.0
  # Debian's Pebble lacks ARI and profiles.
  [pebble]=pebble=2.10.3
  [pebble-challtestsrv]=pebble=2.10.3
)

die() { echo "install-pinned.sh: $*" >&2; exit 1; }

install_conda() { # install_conda PACKAGE=VERSION PREFIX
  command -v micromamba >/dev/null || die "installing $1 requires micromamba in PATH (https://mamba.readthedocs.io)"
  micromamba create --quiet --yes --prefix "$2" --override-channels --channel conda-forge "$1"
}

# conda-forge has no BuildKit, and `go install` refuses a module with exclude directives.
build_buildkitd() { # build_buildkitd VERSION PREFIX
  local module=github.com/moby/buildkit
  command -v go >/dev/null || die "building buildkitd requires Go 1.21 or later in PATH (https://go.dev/dl)"
  go mod download "$module@v$1"
  CGO_ENABLED=0 nice go build -C "$(go env GOMODCACHE)/$module@v$1" -mod=readonly -o "$2/bin/buildkitd" \
    -ldflags "-s -w -X $module/version.Version=v$1" ./cmd/buildkitd
}

# It needs its suite's libc. A reload executes argv[0], which must therefore be the wrapper.
unpack_haproxy() { # unpack_haproxy SUITE PREFIX
  local libraries loader
  "$(dirname "$0")/debian-suite.sh" "$1" unpack "$2" haproxy libc6 libcrypt1 libssl3t64 liblua5.4-0 libjemalloc2 libpcre2-8-0
  libraries=$2/usr/lib/$(uname -m)-linux-gnu
  loader=$(echo "$libraries"/ld-linux-*)
  mkdir "$2/bin"
  printf '#!/bin/sh\nexec %s --library-path %s --argv0 %s %s "$@"\n' \
    "$loader" "$libraries" "$2/bin/haproxy" "$2/usr/sbin/haproxy" >"$2/bin/haproxy"
  chmod +x "$2/bin/haproxy"
}

build_pebble() { # build_pebble VERSION PREFIX
  command -v go >/dev/null || die "building Pebble requires Go 1.21 or later in PATH (https://go.dev/dl)"
  CGO_ENABLED=0 GOBIN=$2/bin nice go install "github.com/letsencrypt/pebble/v2/cmd/...@v$1"
}

mkdir -p "$CACHE"
for program in "$@"; do
  package=${PACKAGES[$program]:-}
  [ -n "$package" ] || die "unknown program '$program'; there are: ${!PACKAGES[*]}"
  prefix=$CACHE/${package/=/-}
  exec 9>"$prefix.lock" && flock 9
  # The marker comes last, so an interrupted installation is redone.
  if [ ! -f "$prefix/.installed" ]; then
    echo "==> installing $package"
    rm -rf "$prefix"
    case $program in
      buildkitd) build_buildkitd "${package#*=}" "$prefix" ;;
      haproxy) unpack_haproxy "${package#*=}" "$prefix" ;;
      pebble*) build_pebble "${package#*=}" "$prefix" ;;
      *) install_conda "$package" "$prefix" ;;
    esac
    touch "$prefix/.installed"
  fi
  [ -x "$prefix/bin/$program" ] || die "$package has no bin/$program; remove $prefix to install it again"
  ln -sf "$prefix/bin/$program" "$PINNED/$program"
done
