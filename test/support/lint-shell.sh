#!/usr/bin/env bash
# Runs shellcheck on every file with a shell in its shebang line.
set -euo pipefail

command -v shellcheck >/dev/null || { echo 'lint needs shellcheck: apt install shellcheck' >&2; exit 1; }
grep -rlIzZE --exclude-dir={.git,node_modules,dist} '^#![^[:cntrl:]]*[/ ](ba)?sh\b' . | xargs -0 shellcheck
