// The oracle accepts a cluster that never cleans up, so these scenarios also check that it does.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deploy, HOME, type Scripted } from './regressions.ts';
import { simulate } from './simulate.ts';
import { DB, FILES, UNMOUNTED_FILES } from './workloads.ts';

const volume = 'app_vol';
const STOP: Scripted = { kind: 'stop', service: DB.name };
const PROTECTED: Scripted[] = [deploy([DB]), { kind: 'standby', volume }];
const EXPORT: Scripted = { kind: 'export', host: HOME, volume };
const IMPORT: Scripted = { kind: 'import', host: HOME, volume, delayMs: 20_000 };

async function traceOf(...script: Scripted[]): Promise<string> {
  const steps = script.map(({ delayMs = 8_000, ...operation }) => ({ operation, delayMs }));
  const lines: string[] = [];
  const { failure } = await simulate({ seed: 1, managers: 1, steps }, (line) => lines.push(line));
  assert.ifError(failure);
  return lines.filter((line) => /\b(step|kept|warning)\b/.test(line)).join('\n');
}

test('a duplicate goes by itself, and its original when a user confirms it', async () => {
  const trace = await traceOf(...PROTECTED, EXPORT, STOP, IMPORT, { kind: 'remove-kept' });
  assert.deepEqual(trace.match(/removed \w+/g), ['removed duplicate', 'removed confirmed']);
});

test('an ancestor of a kept copy is no duplicate', async () => {
  const trace = await traceOf(...PROTECTED, EXPORT, IMPORT, { kind: 'remove-kept' });
  assert.deepEqual(trace.match(/removed \w+/g), ['removed confirmed', 'removed confirmed']);
});

test('the standby copy of an emptied volume goes with its stack', async () => {
  await traceOf(
    ...PROTECTED,
    STOP,
    { kind: 'remove-stack' },
    { kind: 'empty', host: HOME, volume, delayMs: 0 },
    { kind: 'adopt', host: HOME, volume, delayMs: 0 },
    { kind: 'down' },
  );
});

test('a stopped service keeps its volume from being removed, but its finished tasks do not', async () => {
  const remove: Scripted = {
    kind: 'remove-volume',
    host: { homeOf: 'app_uploads' },
    volume: 'app_uploads',
    checksSpecs: true,
  };
  const trace = await traceOf(
    deploy([FILES]),
    { kind: 'stop', service: FILES.name },
    remove,
    deploy([FILES]),
    deploy([UNMOUNTED_FILES]),
    remove,
    deploy([FILES]),
  );
  assert.match(trace, /in use by service app_files.*checksSpecs=true;/s);
});

test("a user's volume outlasts the stack until a deploy passes it on", async () => {
  const trace = await traceOf(
    deploy([DB]),
    { kind: 'run-container', host: 'n2', volume: 'app_uploads' },
    { kind: 'remove-containers' },
    { kind: 'down' },
    deploy([FILES]),
  );
  assert.match(trace, /volume app_uploads on \S+ passes from/);
});

test('a manual backup outlasts a later one of the same day', async () => {
  const backUp: Scripted = { kind: 'back-up-volume', volume };
  const trace = await traceOf(
    deploy([DB]),
    { kind: 'backup-policy', volume, keep: 'daily' },
    backUp,
    backUp,
    backUp,
  );
  assert.doesNotMatch(trace, /refused/);
});
