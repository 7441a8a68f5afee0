import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { compileCacheDirectory } from '../../../swarmctl/base/cache-directory.ts';

const root = mkdtempSync(join(tmpdir(), 'compile-cache-'));
after(() => rmSync(root, { recursive: true }));

const newHome = () => mkdtempSync(join(root, 'home-'));

/** `homedir` reads the environment of the process. */
function cacheOf(home: string): string | undefined {
  process.env['HOME'] = home;
  return compileCacheDirectory({});
}

test('the cache is created under the home directory, or under $XDG_CACHE_HOME', () => {
  const HOME = newHome();
  assert.equal(cacheOf(HOME), join(HOME, '.cache/swarm'));
  assert.equal(compileCacheDirectory({ XDG_CACHE_HOME: HOME }), join(HOME, 'swarm'));
});

for (const shared of ['.', '.cache', '.cache/swarm']) {
  test(`there is no cache if other users can write to ~/${shared}`, () => {
    const HOME = newHome();
    mkdirSync(join(HOME, '.cache/swarm'), { recursive: true, mode: 0o700 });
    chmodSync(join(HOME, shared), 0o1777);
    assert.equal(cacheOf(HOME), undefined);
  });
}
