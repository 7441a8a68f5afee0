#!/usr/bin/env bash
# apt 2.6.1 (Debian 12): with --no-download, a package file that lies on this machine cannot be installed.
#
# Guess: `apt-get install --no-download /srv/x.deb` is the careful way to install a file where there is no network:
#        the option forbids what is not needed anyway.
# Seen:  "Internal Error, Pathname to install is not absolute", though the path is absolute. apt "downloads" such a file
#        by noting where it is; without this step it has a bare name in its place. Without the option it works offline.
# So:    leave --no-download out when you install files.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
chmod 755 .
apt-get download apt=2.6.1 libapt-pkg6.0=2.6.1 >/dev/null 2>&1
mkdir apt
for package in ./*.deb; do dpkg -x "$package" apt; done

mkdir -p example/DEBIAN state/lists/partial cache/archives/partial
cat >example/DEBIAN/control <<'CONTROL'
Package: example
Version: 1
Architecture: all
Maintainer: Nobody <nobody@example.org>
Description: example
CONTROL
dpkg-deb --build --root-owner-group example example.deb >/dev/null
: >status

# An apt that knows of no package and no server, and a dpkg that only says what it is asked for.
printf '#!/bin/sh\nfor last; do :; done\ncase "$*" in *--unpack*) echo "dpkg unpacks $last" >&2 ;; esac\n' >dpkg
chmod +x dpkg
install() {
  LD_LIBRARY_PATH=$(dirname "$(find "$dir/apt" -name 'libapt-pkg.so.6.0')") apt/usr/bin/apt-get install -y -q "$@" \
    -o Dir::State="$dir/state" -o Dir::State::status="$dir/status" -o Dir::Cache="$dir/cache" \
    -o Dir::Etc::sourcelist=/dev/null -o Dir::Etc::sourceparts=/dev/null -o Dir::Bin::dpkg="$dir/dpkg" \
    "$dir/example.deb" 2>&1 | tr -d '\r' | sed -n "s#$dir#DIR#; /^E: Internal/p; /unpacks/p"
}

seen="without the option: $(install)
with it: $(install --no-download || true)"
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
without the option: dpkg unpacks DIR/example.deb
with it: E: Internal Error, Pathname to install is not absolute 'example_1_all.deb'
SEEN
echo "as seen before: apt 2.6.1 does not find a local file with --no-download"
