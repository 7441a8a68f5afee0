#!/usr/bin/env bash
# install-pinned.sh PROGRAM...: installs programs that Debian 12 lacks, once per version, and links them
# into $PINNED. That directory is not in PATH, so only the tests that ask for a program see it.
set -euo pipefail

PINNED=/usr/local/lib/swarm-ts-tests/pinned # Also in tools.ts.
CACHE=$PINNED/versions
declare -A PACKAGES=(
  [traefik]=traefik=3.7.1
  [caddy]=caddy=2.11.2
  [restic]=restic=0.18.1
  [sshd]=openssh-server=local
  [rclone]=rclone=1.73.3
  [docker]=docker-cli=29.5.2
  [docker-buildx]=docker-buildx=0.34.1
  # Newer versions require buildx 0.17, and conda-forge's build reports v0.0.0.
  [docker-compose]=docker-compose=2.40.1
  [buildkitd]=buildkit=0.35.1
  [buildah]=buildah=1.23.1 # Ubuntu 22.04's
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

# The tags leave out what needs C libraries. Without optimization it compiles faster.
build_buildah() { # build_buildah VERSION PREFIX
  local module=github.com/containers/buildah
  command -v go >/dev/null && command -v gcc >/dev/null || die "building buildah requires Go and gcc in PATH"
  go mod download "$module@v$1"
  mkdir -p "$2"
  install -m 644 "$(go env GOMODCACHE)/$module@v$1"/go.{mod,sum} "$2"
  local build=(-C "$(go env GOMODCACHE)/$module@v$1" -modfile="$2/go.mod" -mod=mod)
  # Its own version of this library crashes with Go 1.18 and later.
  go mod edit -require=github.com/json-iterator/go@v1.1.12 "$2/go.mod"
  nice go build "${build[@]}" -o "$2/bin/buildah" -gcflags='all=-N -l' \
    -tags containers_image_openpgp,exclude_graphdriver_btrfs,exclude_graphdriver_devicemapper ./cmd/buildah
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

# Without Go, Debian 13's restic 0.18.0 will do.
install_restic() { # install_restic PREFIX
  local dir
  if ! command -v go >/dev/null || ! dir=$("$(dirname "$0")/../../packaging/build-restic.sh"); then
    echo "==> cannot build restic with Go; using Debian 13's"
    "$(dirname "$0")/debian-suite.sh" trixie unpack "$1" restic
    dir=$1/usr/bin
  fi
  install -D "$dir/restic" "$1/bin/restic"
  "$1/bin/restic" version
}

# Installing the package would enable an SSH server on this machine.
unpack_sshd() { # unpack_sshd PREFIX
  local deb
  mkdir -p "$1/bin"
  apt-get update -qq || true
  (cd "$1" && apt-get download -qq -o APT::Sandbox::User=root openssh-server libwrap0 libnsl2)
  for deb in "$1"/*.deb; do dpkg-deb -x "$deb" "$1"; done
  printf '#!/bin/sh\nLD_LIBRARY_PATH=%s exec %s "$@"\n' "$1/usr/lib/$(uname -m)-linux-gnu" "$1/usr/sbin/sshd" >"$1/bin/sshd"
  chmod +x "$1/bin/sshd"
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
      buildah) build_buildah "${package#*=}" "$prefix" ;;
      buildkitd) build_buildkitd "${package#*=}" "$prefix" ;;
      haproxy) unpack_haproxy "${package#*=}" "$prefix" ;;
      restic) install_restic "$prefix" ;;
      sshd) unpack_sshd "$prefix" ;;
      pebble*) build_pebble "${package#*=}" "$prefix" ;;
      *) install_conda "$package" "$prefix" ;;
    esac
    touch "$prefix/.installed"
  fi
  [ -x "$prefix/bin/$program" ] || die "$package has no bin/$program; remove $prefix to install it again"
  [ "$PINNED/$program" -ef "$prefix/bin/$program" ] || ln -sf "$prefix/bin/$program" "$PINNED/$program"
done
