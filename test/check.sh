#!/usr/bin/env bash
# npm run check -- NAME [ARGUMENT...]: the checks that take too long for `npm test`. HACKING.md describes each.
set -euo pipefail
cd "$(dirname "$0")/.."

run() { node --import tsx "$@"; }
# Builds first, for programs that start many processes.
compiled() { packaging/build.sh ts && node --enable-source-maps "$@"; }
in_lab() { SWARM_LAB=${SWARM_LAB:-$1} run "${@:2}"; }
quick_package() { npm run --silent package -- --quick "$1"; }

name=${1:-}
shift || true
case $name in
  sim) compiled dist/test/sim/main.js "$@" ;;
  crash) compiled dist/test/faults/crash/main.js "$@" ;;
  damage) packaging/build.sh ts && run test/faults/damage/main.ts "$@" ;;
  chaos) run test/faults/chaos/main.ts "$@" ;;
  strain) run test/faults/chaos/strain.ts "$@" ;;
  storm) in_lab storm test/faults/storm/main.ts "$@" ;;
  soak) in_lab soak test/faults/soak/main.ts "$@" ;;
  extremes) run test/faults/extremes/main.ts "$@" ;;
  raft-data) packaging/build.sh raft && run test/unit/raft/conformance/main.ts "$@" ;;
  differential) run test/compat/differential/main.ts "$@" ;;
  defaults) run test/compat/defaults/main.ts "$@" ;;
  compose) in_lab compose test/compat/compose/main.ts "$@" ;;
  first-release) run --test test/compat/state/upgrade-first-release.ts "$@" ;;
  record-api) in_lab record test/compat/api/record.ts "$@" ;;
  record-state) in_lab compat test/compat/state/write-fixture.ts "$@" ;;
  encrypted) test/support/install-packages.sh long && run test/e2e/encrypted/main.ts "$@" ;;
  package) in_lab package test/e2e/package/main.ts "$@" ;;
  npm) in_lab npm test/e2e/package/npm.ts "$@" ;;
  bare-hosts) test/support/install-packages.sh long && in_lab bare test/e2e/package/shell.ts "$@" ;;
  host) test/support/install-packages.sh host && quick_package amd64 && run --test-reporter=spec test/e2e/host/main.ts "$@" ;;
  arm64) test/support/install-packages.sh arm64 && quick_package arm64 && in_lab arm64 --test-reporter=spec test/e2e/host/arm64.ts "$@" ;;
  *)
    [ -z "$name" ] || echo "there is no check named $name" >&2
    echo "checks: $(sed -n 's/^  \([a-z0-9-]*\)) .*/\1/p' test/check.sh | xargs)"
    [ -z "$name" ]
    ;;
esac
