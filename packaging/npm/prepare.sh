#!/bin/sh
# npm's `prepare` script: runs after `npm install` in a checkout, before `npm pack`, and for an install from git.
set -eu

# `npm install -g git+…` runs a nested install in a temporary clone. It inherits -g, and so replaces the package's
# directory with a link to the clone, which npm then deletes. Restore the directory; npm runs this script again.
installed=${npm_config_global_prefix:-}/lib/node_modules/swarm-ts
if [ -n "${_PACOTE_NO_PREPARE_:-}" ] && [ "$(realpath -m "$installed")" = "$(pwd -P)" ]; then
  rm "$installed" && mkdir "$installed"
  exit
fi

# For the same reason that clone has no build tools; nor has a fresh clone before `npm pack`.
export npm_config_global=false npm_config_dry_run=false
[ -x node_modules/.bin/esbuild ] ||
  npm install --prefix . --include=dev --no-save --ignore-scripts --no-audit --no-fund >&2
packaging/build.sh proto raft npm
