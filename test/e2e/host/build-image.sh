#!/bin/sh
# build-image.sh DIR amd64|arm64: writes a guest with its own kernel and systemd to DIR, as disk.img, vmlinuz and initrd.img.
# For amd64 it is Debian 13 with containerd 1.7, and with runc from Debian 14. For arm64 it is Debian 12.
set -eu
dir=$1 root=$1/root architecture=$2
MIRROR=${DEBIAN_MIRROR:-http://deb.debian.org/debian}
export DEBIAN_FRONTEND=noninteractive LC_ALL=C

# in_root runs the script on its stdin in the guest's root. The mount namespace takes /proc and /dev away again.
ENTER='mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; chroot "$0" sh -eu'
if [ "$architecture" = amd64 ]; then
  suite=trixie
  in_root() { unshare --mount sh -euc "$ENTER" "$root"; }
else
  suite=bookworm
  # Maintainer scripts run under qemu-user. Its binfmt handler is private to a user namespace, which requires Linux 6.7.
  test/support/debian-suite.sh bookworm unpack "$dir/qemu" qemu-user-static
  unshare --user sleep infinity &
  holder=$!
  trap 'kill $holder' EXIT
  while [ "$(readlink "/proc/$holder/ns/user")" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.1; done
  for map in uid_map gid_map; do echo '0 0 65536' >"/proc/$holder/$map"; done
  in_root() {
    container=lxc nsenter --user --target "$holder" unshare --mount --pid --fork sh -euc '
      mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
      sed "s#/usr/libexec/[^:]*#$1/usr/bin/qemu-aarch64-static#" "$1/usr/lib/binfmt.d/qemu-aarch64.conf" \
        >/proc/sys/fs/binfmt_misc/register; '"$ENTER" "$root" "$dir/qemu"
  }
fi

if [ ! -e "$root/etc/debian_version" ] || [ -e "$root/debootstrap" ]; then
  rm -rf "$root"
  debootstrap --foreign --arch="$architecture" --variant=minbase "$suite" "$root" "$MIRROR" sid
  echo '/debootstrap/debootstrap --second-stage </dev/null' | in_root
fi

cp /etc/resolv.conf "$root/etc/resolv.conf"
echo "deb $MIRROR $suite main" >"$root/etc/apt/sources.list"
echo 'APT::Install-Recommends "false";' >"$root/etc/apt/apt.conf.d/host-test"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/host-test"
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod +x "$root/usr/sbin/policy-rc.d"

[ "$architecture" != amd64 ] || test/support/debian-suite.sh forky download "$root/root/forky" containerd runc

in_root <<'END'
install() { apt-get install -y "$@" </dev/null; }
apt-get update
install systemd-sysv udev kmod dbus iproute2 ca-certificates curl "linux-image-cloud-$(dpkg --print-architecture)" \
  ifupdown containerd runc nftables conntrack haproxy iptables apparmor busybox-static
if [ -d /root/forky ]; then
  install /root/forky/runc_*.deb
  mkdir -p /root/docker/partial
  install --download-only -o Dir::Cache::Archives=/root/docker docker.io
else
  install buildah tini
fi
apt-get clean
END

# Compiling the profiles of desktop programs takes minutes under emulation.
find "$root/etc/apparmor.d" -maxdepth 1 -type f ! -name runc -delete
# swarmd starts a private containerd.
rm -f "$root/usr/sbin/policy-rc.d" "$root/etc/systemd/system/multi-user.target.wants/containerd.service"
rm -rf "$root/var/lib/apt/lists/"* "$root/etc/systemd/system/timers.target.wants"
: >"$root/etc/apt/sources.list"
echo guest >"$root/etc/hostname"
echo '127.0.0.1 localhost guest' >"$root/etc/hosts"
echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
printf '%s\n' '/dev/vda / ext4 defaults 0 0' '/dev/vdb /mnt ext4 ro,x-systemd.device-timeout=600 0 0' >"$root/etc/fstab"
# ifupdown takes the link down at shutdown, so a container that is stopped too late has no network.
cat >"$root/etc/network/interfaces" <<'END'
auto eth0
iface eth0 inet static
  address 172.30.2.15/24
  gateway 172.30.2.2
END
cat >"$root/etc/systemd/system/test-agent.service" <<'END'
[Unit]
RequiresMountsFor=/mnt
[Service]
ExecStart=/bin/sh /mnt/agent.sh
Restart=always
RestartSec=1
END
ln -sf ../test-agent.service "$root/etc/systemd/system/multi-user.target.wants/"

cp -L "$root/vmlinuz" "$root/initrd.img" "$dir"
rm -f "$dir/disk.new"
mke2fs -q -t ext4 -d "$root" "$dir/disk.new" 6G
mv "$dir/disk.new" "$dir/disk.img"
