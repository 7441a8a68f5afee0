import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { writeBundled } from '../support/bundled.ts';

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
  // V8 keeps the source in memory, at two bytes per character if a single one is not ASCII.
  const modules = readdirSync(folder).filter((name) => name.endsWith('.mjs'));
  const notAscii = modules.filter((name) => !isAscii(readFileSync(join(folder, name))));
  assert.deepEqual(notAscii, [], 'escape the characters in regular expressions');
  const parts = readdirSync(folder).filter((name) => /^run-\w+\.mjs$/.test(name));
  assert.equal(parts.length, 2, 'the daemon, and the relay');
  // To tell its options, swarmd loads no more than it must.
  for (const part of parts) rmSync(join(folder, part));
  assert.match(help('swarmd.mjs'), /--state-dir/);
});
