// @needs releases

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

const CACHE = '/var/tmp/swarm-ts-releases';

/** `$1` is the commit, `$2` the directory. The marker comes last, so an interrupted build is redone. */
const BUILD = `
  [ ! -f "$2/.built" ] || exit 0
  rm -rf "$2" && mkdir "$2" && git archive "$1" | tar -x -C "$2" && cd "$2"
  install_packages() { npm install --no-save --no-audit --no-fund; }
  if [ -d test/support/lab ]; then # Since 0.4.0, no test needs the output of tsc.
    cp -a "$OLDPWD/node_modules/." node_modules # npm then replaces only the packages that differ.
    install_packages
    node --import tsx test/support/lab/write-programs.ts dist/programs
  else
    install_packages
    npm run --silent build
    [ ! -f dist/test/lab/write-programs.js ] || node dist/test/lab/write-programs.js dist/programs
  fi
  touch .built`;

/** Why tests cannot get `commit`, as in a shallow clone or a source tarball; undefined if they can. */
export function noHistory(commit: string): string | undefined {
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`]).status === 0) return undefined;
  return `release ${commit} is not in the git history; run git fetch --unshallow`;
}

/** The directory of a built checkout of `commit`. It is built once per machine, under a lock. */
export function checkoutOf(commit: string): string {
  const missing = noHistory(commit);
  if (missing) throw new Error(missing);
  const directory = join(CACHE, commit);
  mkdirSync(CACHE, { recursive: true });
  execFileSync('flock', [`${directory}.lock`, 'sh', '-ec', BUILD, 'sh', commit, directory], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return directory;
}
