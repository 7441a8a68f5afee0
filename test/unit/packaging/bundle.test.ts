import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { UNUSED } from '../../../packaging/daemon/bundle-daemon.ts';
import { writeBundled } from '../../support/bundled.ts';

test('the bundled programs need nothing but themselves', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'bundle-'));
  t.after(() => rmSync(folder, { recursive: true }));
  await writeBundled(folder);
  const help = (program: string) =>
    execFileSync(process.execPath, [join(folder, program), '--help'], {
      encoding: 'utf8',
      cwd: '/',
    });
  assert.match(help('swarmctl.cjs'), /service/);
  assert.equal(help('swarmctl.mjs'), help('swarmctl.cjs'));
  // Node.js would fail on the missing file if a shebang let it see the flag.
  for (const file of [join(folder, 'swarmctl.cjs'), 'swarmctl/main.ts']) {
    const flags = readFileSync(file, 'utf8').split('\n', 1)[0]?.match(/--\S*/g) ?? [];
    const args = [
      join(folder, 'swarmctl.cjs'),
      'run',
      '--env-file',
      join(folder, 'none'),
      '--help',
    ];
    assert.match(String(execFileSync(process.execPath, [...flags, ...args])), /swarmctl run/);
  }
  // V8 keeps the source in memory, at two bytes per character if a single one is not ASCII.
  const modules = readdirSync(folder).filter((name) => name.endsWith('.mjs'));
  const notAscii = modules.filter((name) => !isAscii(readFileSync(join(folder, name))));
  assert.deepEqual(notAscii, [], 'escape the characters in regular expressions');
  // These come from `nativeBeside`, which matches nothing once a package moves its loader.
  const code = readFileSync(join(folder, 'swarmd.modules'), 'latin1');
  for (const addon of ['classic-level', 'koffi'])
    assert.ok(code.includes(`("./${addon}.node")`), addon);
  assert.match(help('swarmd.mjs'), /--state-dir/);
});

test('fastify does not load the packages that the bundle omits', () => {
  const script = `
    import { createRequire } from 'node:module';
    import { silentLogger } from './common/log/logger.ts';
    import { emptyApp } from './swarmd/api/app.ts';
    await emptyApp(silentLogger).get('/', async () => ({})).ready();
    console.log(Object.keys(createRequire(import.meta.url).cache).join());`;
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script];
  const loaded = execFileSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual(
    ['fastify', ...UNUSED].filter((name) => loaded.includes(`/node_modules/${name}/`)),
    ['fastify'],
  );
});
