#!/usr/bin/env bash
# Runs dockerd as the daemon of a cluster.sh host, translating the flags that the lab passes to swarmd.
# docker-engine.ts copies this script into the unpacked engine.
set -euo pipefail

engine=$(dirname "$0")
# The unpacked docker-init is a dangling link to tini-static.
flags=(--config-file /dev/null --init-path /usr/bin/tini-static)
while [ $# -gt 0 ]; do
  case $1 in
    --state-dir) flags+=(--data-root "$2") ;;
    --run-dir) flags+=(--host "unix://$2/swarmd.sock") ;;
    --cgroup-parent | --insecure-registry) flags+=("$1" "$2") ;;
  esac
  shift
done

PATH=$engine/usr/sbin:$engine/usr/bin:$PATH exec "$engine/usr/sbin/dockerd" "${flags[@]}"
