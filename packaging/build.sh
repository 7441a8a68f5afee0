#!/usr/bin/env bash
# npm run build [-- STEP...]: runs the steps in the given order; by default proto, raft, ts and npm.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH

[ $# -gt 0 ] || set -- proto raft ts npm
for step; do
  case $step in
    proto)
      buf generate
      find proto/gen -name '*.ts' -exec sed -i -f proto/generated.sed {} +
      sed -i -f proto/large-integers.sed proto/gen/swarm/{specs,types,objects}.ts
      ;;
    raft) tsc -p manager/raft ;;
    ts)
      tsc -p .
      tsc -p dashboard
      ;;
    npm) node --import tsx packaging/npm/bundle.ts ;;
    docs)
      for generator in test/unit/docs/{api-page,cli-pages,compose-page,labels-page,limits-page,roles-page}.ts \
        test/unit/architecture/main.ts packaging/default-config.ts; do
        node --import tsx "$generator" --write
      done
      node --import tsx test/unit/docs/manual-size.ts --print
      ;;
    *)
      echo "there is no build step named $step; the steps are proto, raft, ts, npm and docs" >&2
      exit 2
      ;;
  esac
done
