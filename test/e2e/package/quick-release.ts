// @needs quick-release

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE, cached } from './cache.ts';

const ROOT = join(import.meta.dirname, '../../..');
const MAX_UNUSED_MS = 6 * 3_600_000;

/** A release directory for amd64, built once per state of the sources. SWARM_TEST_RELEASE=DIR names another. */
export function quickRelease(): string {
  const given = process.env['SWARM_TEST_RELEASE'];
  if (given) return given;
  const directory = cached(`release-${sourceDigest()}`, (out) => {
    removeUnused();
    execFileSync('npm', ['run', 'release', '--', '--quick', 'amd64', '--out', out], { cwd: ROOT });
  });
  utimesSync(directory, new Date(), new Date());
  return directory;
}

function sourceDigest(): string {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', ':!test', ':!*.md'];
  const names = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0');
  const hash = createHash('sha256');
  for (const name of names.sort()) {
    const path = join(ROOT, name);
    if (existsSync(path) && statSync(path).isFile()) hash.update(name).update(readFileSync(path));
  }
  return hash.digest('hex').slice(0, 12);
}

function removeUnused(): void {
  for (const name of readdirSync(CACHE).filter((each) => /^release-\w+$/.test(each))) {
    const path = join(CACHE, name);
    const usedAt = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
    if (Date.now() - usedAt < MAX_UNUSED_MS) continue;
    for (const suffix of ['.built', '', '.lock'])
      rmSync(path + suffix, { recursive: true, force: true });
  }
}
