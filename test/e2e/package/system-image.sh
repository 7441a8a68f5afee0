#!/usr/bin/env bash
# system-image.sh BOOTSTRAP DIR DEPENDENCIES: turns a debootstrap result into DIR/root, the file system of a test machine,
# and DIR/apt, an offline repository that satisfies DEPENDENCIES and their recommendations.
set -euo pipefail
bootstrap=$1 root=$2/root repository=$2/apt dependencies=$3

mkdir -p "$repository"
cp -a "$bootstrap" "$root"
cp --remove-destination /etc/resolv.conf "$root/etc/resolv.conf"
chroot "$root" apt-get clean
chroot "$root" apt-get -qq -o Acquire::Languages=none update
chroot "$root" apt-get -qq --download-only satisfy "$dependencies"

cd "$repository"
for file in "$root"/var/cache/apt/archives/*.deb; do
  name=$(basename "${file//%/_}") # apt would decode the %3a of an epoch.
  mv "$file" "$name"
  dpkg-deb --field "$name"
  printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' "$name" "$(stat -c %s "$name")" "$(sha256sum "$name")"
done >Packages

cd "$root"
# As on a cloud image, the package lists are empty until `apt-get update`.
rm -rf var/lib/apt/lists/* var/cache/apt/*.bin etc/ssh/ssh_host_* usr/share/{doc,man,locale,info}/*
mkdir -p var/local/apt
echo 'deb [trusted=yes] file:/var/local/apt ./' >etc/apt/sources.list
echo force-unsafe-io >etc/dpkg/dpkg.cfg.d/unsafe-io
echo 'nameserver 127.0.0.1' >etc/resolv.conf
: >etc/machine-id
rm -f var/lib/dbus/machine-id

chroot . useradd --create-home --shell /bin/bash admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' >etc/sudoers.d/admin

# The first row would configure the kernel, which is the real host's.
for unit in systemd-{sysctl,binfmt,modules-load,timesyncd}.service apparmor.service proc-sys-fs-binfmt_misc.{auto,}mount \
  {apt-daily,apt-daily-upgrade,e2scrub_all,fstrim}.timer e2scrub_reap.service console-getty.service; do
  ln -sf /dev/null "etc/systemd/system/$unit"
done

cat >etc/systemd/system/writable-kernel-files.service <<'UNIT'
[Unit]
Description=Write access to this machine's own cgroups and host name
DefaultDependencies=no
Before=sysinit.target

[Service]
Type=oneshot
ExecStart=sh -c 'findmnt -nl -t cgroup -o TARGET | xargs -rn 1 mount -o remount,rw,bind'
ExecStart=mount --bind /proc/sys/kernel/hostname /proc/sys/kernel/hostname
ExecStart=mount -o remount,rw,bind /proc/sys/kernel/hostname

[Install]
WantedBy=sysinit.target
UNIT
chroot . systemctl --quiet enable writable-kernel-files.service
