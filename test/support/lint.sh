#!/usr/bin/env bash
# npm run lint: formatting, lint rules, protos, shell scripts and the direction of imports.
# npm run lint -- --fix: only formats, and applies the safe fixes.
set -euo pipefail

case "$*" in
  '') ;;
  --fix) exec biome check --write . ;;
  *) echo 'usage: npm run lint [-- --fix]' >&2; exit 2 ;;
esac
command -v shellcheck >/dev/null || { echo 'lint needs shellcheck: apt install shellcheck' >&2; exit 1; }
biome check .
buf lint
# Every file with a shell in its shebang line.
grep -rlIzZE --exclude-dir={.git,node_modules,dist} '^#![^[:cntrl:]]*[/ ](ba)?sh\b' . | xargs -0 shellcheck
node --import tsx test/unit/architecture/main.ts --check
