#!/usr/bin/env bash
# The daemon of a lab host with Docker: starts sshd, dockerd and, on a node of the cluster, swarmd.
# Usage: boot.sh LAPTOP-HOME SSHD DOCKERD SWARMD-FLAGS...
set -euo pipefail

home=$1 sshd=$2 dockerd=$3
shift 3

if [ ! -d /run/sshd ]; then
  mkdir -m 755 /run/sshd
  # The accounts exist only in the host's mount namespace.
  mount --bind "$home/passwd" /etc/passwd
  "$sshd" -f "$home/sshd_config"
fi

if [[ $HOSTNAME = old-* ]]; then
  ln -sf swarm/swarmd.sock /run/docker.sock
  exec "$dockerd" "$@"
fi

# dockerd starts first, as on a server that ran Docker before the cluster was installed.
if [ ! -S /run/docker.sock ]; then
  flags=()
  for word in "$@"; do
    case ${previous:-} in
      --cgroup-parent) flags+=(--cgroup-parent "$word/docker") ;;
      --insecure-registry) flags+=(--insecure-registry "$word") ;;
    esac
    previous=$word
  done
  setsid -f "$dockerd" --state-dir /srv/.docker "${flags[@]}" >>/srv/.docker.log 2>&1
  until curl -fs -o /dev/null --unix-socket /run/docker.sock http://d/_ping; do sleep 0.2; done
fi
exec swarmd "$@"
