#!/usr/bin/env bash
# debian-suite.sh SUITE download DIR PACKAGE...   downloads .deb files of a Debian suite into DIR
# debian-suite.sh SUITE unpack DIR PACKAGE...     unpacks them into DIR, without their dependencies
# Installs nothing, and leaves the machine's apt state alone. DEBIAN_MIRROR=URL chooses the mirror.
set -euo pipefail

if [ $# -lt 4 ] || [[ $2 != download && $2 != unpack ]]; then
  echo "usage: $0 SUITE download|unpack DIR PACKAGE..." >&2
  exit 2
fi
suite=$1 verb=$2 dir=$(realpath -m "$3")
shift 3
state=/var/tmp/swarm-debian/$suite
mirror=${DEBIAN_MIRROR:-http://deb.debian.org/debian}

suite_apt() {
  apt-get -qq -o "Dir::Etc::sourcelist=$state/sources.list" -o Dir::Etc::sourceparts=- \
    -o "Dir::State::Lists=$state/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$state/cache" \
    -o APT::Sandbox::User=root -o Acquire::Languages=none "$@"
}

mkdir -p "$state/lists/partial" "$state/cache" "$dir"
exec 9>"$state/lock"
flock 9
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$state/sources.list"
suite_apt update

if [ "$verb" = download ]; then
  cd "$dir" && suite_apt download "$@"
  exit
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch" && suite_apt download "$@"
for file in *.deb; do dpkg-deb -x "$file" "$dir"; done
