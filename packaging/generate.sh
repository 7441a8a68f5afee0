#!/usr/bin/env bash
# Builds the generated code that packages include, if its sources changed. An unconditional build would
# rewrite files that a concurrent build or test is reading.
set -euo pipefail
cd "$(dirname "$0")/.."
exec 9<packaging/generate.sh && flock 9

is_stale() { # is_stale OUTPUT SOURCE...
  [ ! -e "$1" ] || [ -n "$(find "${@:2}" \( -name gen -o -name dist \) -prune -o -type f -newer "$1" -print -quit)" ]
}

if is_stale proto/gen/swarm/types.ts proto buf.gen.yaml package-lock.json; then packaging/build.sh proto; fi
if is_stale manager/raft/dist/index.js manager/raft; then
  packaging/build.sh raft
  touch manager/raft/dist/index.js
fi
