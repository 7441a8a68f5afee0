#!/usr/bin/env bash
# boot.sh CGROUP OPTION...: runs systemd-nspawn in CGROUP of every hierarchy, which becomes the root of the machine's
# cgroup namespace. Machines then cannot see each other's units and containers. Requires its own mount namespace.
set -euo pipefail
cgroup=$1; shift

for root in $(findmnt -nl -t cgroup,cgroup2 -o TARGET); do
  for group in "$root${cgroup%/*}" "$root$cgroup"; do
    mkdir -p "$group"
    parent=${group%/*}
    if [ "$root" = /sys/fs/cgroup ]; then
      sed -E 's/\w+/+&/g' "$parent/cgroup.controllers" >"$parent/cgroup.subtree_control"
    elif [ -f "$group/cpuset.cpus" ]; then
      for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" >"$group/$file"; done
    fi
  done
  echo $$ >"$root$cgroup/cgroup.procs"
done

# systemd-nspawn keeps state here by machine name, and labs use the same names.
mkdir -p /run/systemd && mount -t tmpfs tmpfs /run/systemd
# Only the network's sysctls are the machine's own.
SYSTEMD_NSPAWN_API_VFS_WRITABLE=network SYSTEMD_SECCOMP=0 exec systemd-nspawn "$@"
