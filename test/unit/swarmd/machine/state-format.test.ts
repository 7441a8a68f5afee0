import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { claimState } from '../../../../swarmd/machine/state-format.ts';

test('a state directory is refused by releases before the one that changed it', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'state-format-'));
  t.after(() => rm(dir, { recursive: true }));
  await claimState(dir, 1);
  await claimState(dir, 2);
  await claimState(dir, 2);
  await assert.rejects(
    claimState(dir, 1),
    /newer release of swarmd wrote .* \(format 2, this release supports 1\)/,
  );
  // The last line is the number alone: the package's script reads it.
  assert.equal((await readFile(join(dir, 'format'), 'utf8')).split('\n').at(-2), '2');
});

test('a damaged number stops no daemon', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'state-format-'));
  t.after(() => rm(dir, { recursive: true }));
  await claimState(dir, 2);
  const path = join(dir, 'format');
  await writeFile(path, (await readFile(path, 'utf8')).replace('\n2', '\n3'));
  await claimState(dir, 1);
  await claimState(dir, 1);
});
