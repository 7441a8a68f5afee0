#!/usr/bin/env bash
# buildah 1.28.2 (Debian 12): `EXPOSE 7000-7002` becomes one port with the name `7000-7002/tcp`.
#
# Guess: the config of the image has each of the three ports, since an OCI image has `port/tcp`, `port/udp` or `port` there.
# Seen:  the range is copied as it was written.
# So:    who publishes what an image exposes must take ranges apart.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download buildah=1.28.2+ds1-3+deb12u1+b3 libgpgme11 libassuan0 libdevmapper1.02.1 libgpg-error0 libsubid4 >/dev/null 2>&1
for package in ./*.deb; do dpkg -x "$package" .; done
machine=$(uname -m)-linux-gnu
export LD_LIBRARY_PATH="$dir/usr/lib/$machine:$dir/lib/$machine"

mkdir context
printf 'FROM scratch\nEXPOSE 7000-7002\nEXPOSE 80\n' >context/Dockerfile
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >policy.json
: >registries.conf
usr/bin/buildah --storage-driver vfs --root "$dir/root" --runroot "$dir/run" --registries-conf registries.conf \
  build --quiet --isolation chroot --signature-policy policy.json --tag "oci-archive:$dir/image.tar" context >/dev/null

mkdir image
tar -xf image.tar -C image
exposed=$(python3 - <<'PYTHON'
import glob, json
for path in glob.glob('image/blobs/sha256/*'):
    try:
        config = json.load(open(path)).get('config', {})
    except (ValueError, AttributeError):
        continue
    if 'ExposedPorts' in config:
        print(*sorted(config['ExposedPorts']))
PYTHON
)
echo "exposed: $exposed"
[ "$exposed" = '7000-7002/tcp 80/tcp' ] || { echo "they are written in another way now"; exit 1; }
echo "as seen before: a range is one port"
