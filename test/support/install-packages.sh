#!/usr/bin/env bash
# install-packages.sh lab|clocks|tests|long|host|arm64|wine|bench: installs the Debian packages that a lab, a lab with --clocks,
# `npm test`, `test:long`, `test:host`, `test:arm64` or the benches need. It starts no service and replaces no installed program. Without
# root or apt-get it only lists what is missing.
set -euo pipefail

TOOLS=/usr/local/lib/swarm-ts-tests # Also in tools.ts.
POLICY=/usr/sbin/policy-rc.d
PYTHON=/usr/lib/python3/dist-packages

# Each is a program or a path, and the package that has it.
LAB=(containerd:containerd runc:runc nft:nftables ip:iproute2 conntrack:conntrack iptables:iptables
  /bin/busybox:busybox-static docker-registry:docker-registry curl:curl nsenter:util-linux ps:procps
  buildah:buildah tini-static:tini haproxy:haproxy)
SNAPSHOTS=(mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs mkfs.btrfs:btrfs-progs /usr/bin/python3:python3)
CLOCKS=('/usr/lib/*/faketime/libfaketimeMT.so.1:libfaketime')
BENCH=(/usr/bin/time:time iperf3:iperf3 wrk:wrk chromium:chromium rsync:rsync)
TESTS=(ssh:openssh-client git:git shellcheck:shellcheck bzip2:bzip2 xz:xz-utils zstd:zstd script:bsdutils setcap:libcap2-bin
  /etc/ssl/certs/ca-certificates.crt:ca-certificates /etc/protocols:netbase chromium:chromium mke2fs:e2fsprogs
  xfs_io:xfsprogs)
LONG=("$PYTHON/ansible_collections/community/docker:ansible" "$PYTHON/docker:python3-docker"
  /usr/bin/docker-compose:docker-compose certutil:libnss3-tools debootstrap:debootstrap systemd-nspawn:systemd-container jq:jq)
[ "$(uname -m)" != x86_64 ] || LONG+=(qemu-system-x86_64:qemu-system-x86)
# The engine loads a profile where the kernel has AppArmor.
! grep -qs Y /sys/module/apparmor/parameters/enabled || LAB+=(apparmor_parser:apparmor)

case ${1:-} in
  lab) wanted=("${LAB[@]}") ;;
  clocks) wanted=("${LAB[@]}" "${CLOCKS[@]}") ;;
  tests | long) wanted=("${LAB[@]}" "${CLOCKS[@]}" "${TESTS[@]}") ;;
  host) wanted=(debootstrap:debootstrap mke2fs:e2fsprogs qemu-system-x86_64:qemu-system-x86 /bin/busybox:busybox-static) ;;
  arm64) wanted=("${LAB[@]}" debootstrap:debootstrap mke2fs:e2fsprogs qemu-system-aarch64:qemu-system-arm) ;;
  wine) wanted=(wine:wine /usr/lib/wine/wine64:wine64) ;;
  bench) wanted=("${LAB[@]}" "${BENCH[@]}") ;;
  *) echo "usage: $0 lab|clocks|tests|long|host|arm64|wine|bench" >&2; exit 2 ;;
esac
[[ $1 != long && $1 != bench ]] || wanted+=("${SNAPSHOTS[@]}")
[ "$1" != long ] || wanted+=("${LONG[@]}")

PATH=$PATH:/usr/sbin:/sbin:$TOOLS
has() { case $1 in /*) compgen -G "$1" ;; *) command -v "$1" ;; esac >/dev/null; }

packages=()
for pair in "${wanted[@]}"; do has "${pair%:*}" || packages+=("${pair##*:}"); done

# Only one program of these is unpacked, into $TOOLS: docker.io would add a second container engine,
# prometheus and etcd a server, and busybox-static would remove the busybox package.
programs=()
[[ $1 != tests && $1 != long ]] || has docker || programs+=(./usr/bin/docker:docker.io)
[[ $1 != tests && $1 != long ]] || has promtool || programs+=(./usr/bin/promtool:prometheus)
[ "$1" != long ] || has prometheus || programs+=(./usr/bin/prometheus:prometheus)
[ "$1" != bench ] || has etcd || programs+=(./usr/bin/etcd:etcd-server)
has "$TOOLS/busybox" || ! ldd /bin/busybox >/dev/null 2>&1 || programs+=(./bin/busybox:busybox-static)

missing=("${packages[@]}" "${programs[@]##*:}")
if [ "$(id -u)" != 0 ] || ! has apt-get; then
  [ ${#missing[@]} = 0 ] ||
    echo "Missing Debian packages, which only root can install with apt-get: ${missing[*]}" >&2
  exit 0
fi

# test/support/guest/linux.ts downloads the guest kernel, which needs current package lists.
needs_kernel() {
  [ "$(uname -m)" = x86_64 ] || return 1
  local name
  name=$(apt-cache depends linux-image-cloud-amd64 2>/dev/null | sed -n 's/.*Depends: //p')
  [ -z "$name" ] || [ ! -d "/var/tmp/swarm-linux/$name" ]
}
if [ ${#missing[@]} = 0 ]; then
  [ "$1" != long ] || ! needs_kernel || apt-get update -qq || true
  exit 0
fi

echo "==> installing ${missing[*]}"
scratch=$(mktemp -d)
created=("$scratch")
trap 'rm -rf "${created[@]}"' EXIT
# One unreachable repository fails the update, yet the others may have every package.
apt-get update -qq || true

if [ ${#packages[@]} -gt 0 ]; then
  # invoke-rc.d(8) starts no service while the policy exits with 101.
  if [ ! -e "$POLICY" ]; then
    created+=("$POLICY")
    printf '#!/bin/sh\nexit 101\n' >"$POLICY" && chmod +x "$POLICY"
  fi
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o DPkg::Lock::Timeout=600 \
    --no-install-recommends --no-remove --no-upgrade "${packages[@]}" >"$scratch/log" 2>&1 ||
    { tail -n 30 "$scratch/log" >&2; exit 1; }
  # Nor at the next boot: labs run their own.
  for package in "${packages[@]}"; do
    [[ $package = containerd || $package = docker-registry || $package = haproxy ]] || continue
    rm -f /etc/systemd/system/*.wants/"$package.service"
    [ ! -f "/etc/init.d/$package" ] || update-rc.d "$package" disable
  done
fi

for pair in "${programs[@]}"; do
  path=${pair%:*} package=${pair##*:}
  (cd "$scratch" && apt-get download -qq -o APT::Sandbox::User=root "$package")
  dpkg-deb --fsys-tarfile "$scratch/$package"_*.deb | tar -x -C "$scratch" "$path"
  install -D -t "$TOOLS" "$scratch/$path"
done
