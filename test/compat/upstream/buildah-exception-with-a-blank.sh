#!/usr/bin/env bash
# buildah 1.28.2 (Debian 12): in .dockerignore, "! name" is no exception, unlike "!name".
#
# Guess: buildah reads .dockerignore as Docker's clients do, which take blanks away on both sides of the "!": docker-py's
#        own tests have a line with a blank there.
# Seen:  the file of "! kept-too" stays out of the image, without a word. Of "!kept" it is in.
# So:    who passes a context on to buildah that a Docker client has packed gives it an empty --ignorefile: the client has
#        left out already what was to be left out, and by its own rules.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download buildah=1.28.2+ds1-3+deb12u1+b3 >/dev/null
dpkg -x ./buildah_*.deb .
buildah() {
  usr/bin/buildah --root "$dir/root" --runroot "$dir/run" --storage-driver vfs "$@"
}

mkdir context
touch context/{left-out,kept,kept-too}
printf 'FROM scratch\nCOPY . /\n' >Dockerfile
printf '%s\n' '*' '!kept' '! kept-too' >context/.dockerignore

contents() {
  buildah build --quiet -f Dockerfile "$@" context >id
  container=$(buildah from "$(cat id)")
  ls "$(buildah mount "$container")"
  buildah umount "$container" >/dev/null
}
seen=$(contents; echo "with an empty file:"; contents --ignorefile /dev/null)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
kept
with an empty file:
kept
kept-too
left-out
SEEN
echo "as seen before: buildah 1.28.2 takes \"! name\" for no exception"
