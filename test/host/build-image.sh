#!/bin/sh
# build-image.sh DIR: writes the guest of the host test to DIR as disk.img, vmlinuz and initrd.img.
# It is Debian 13 with its own kernel, systemd and containerd 1.7, and with runc from Debian 14.
set -eu
dir=$1 root=$1/root
MIRROR=${DEBIAN_MIRROR:-http://deb.debian.org/debian}
export DEBIAN_FRONTEND=noninteractive LC_ALL=C

[ -e "$root/usr/sbin/init" ] && [ ! -e "$root/debootstrap" ] ||
  debootstrap --variant=minbase --include=systemd-sysv,udev,kmod,dbus,iproute2,ca-certificates,curl \
    trixie "$root" "$MIRROR" sid

cp /etc/resolv.conf "$root/etc/resolv.conf"
echo "deb $MIRROR trixie main" >"$root/etc/apt/sources.list"
echo 'APT::Install-Recommends "false";' >"$root/etc/apt/apt.conf.d/host-test"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/host-test"
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod +x "$root/usr/sbin/policy-rc.d"

test/support/debian-suite.sh forky download "$root/root/forky" containerd runc

# The mount namespace takes /proc and /dev away again.
unshare --mount sh -euc 'mount -t proc proc "$0/proc"; mount --bind /dev "$0/dev"; chroot "$0" sh -eu' "$root" <<'END'
install() { apt-get install -y "$@" </dev/null; }
apt-get update
install linux-image-cloud-amd64 ifupdown containerd nftables conntrack haproxy iptables apparmor busybox-static
install /root/forky/runc_*.deb
mkdir -p /root/docker/partial
install --download-only -o Dir::Cache::Archives=/root/docker docker.io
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
printf '%s\n' '/dev/vda / ext4 defaults 0 0' '/dev/vdb /mnt ext4 ro 0 0' >"$root/etc/fstab"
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
mke2fs -q -t ext4 -d "$root" "$dir/disk.new" 6G
mv "$dir/disk.new" "$dir/disk.img"
