#!/usr/bin/env bash
# laptop.sh DIR COMMAND...: runs a command as the user of the laptop in DIR. Requires its own mount namespace.
set -euo pipefail
dir=$1; shift

# ssh takes the home directory from passwd, not from HOME.
for file in passwd hosts resolv.conf; do mount --bind "$dir/$file" "/etc/$file"; done
mount --bind "$dir/run" /run
exec "$@"
