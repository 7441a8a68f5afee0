// @covers worker/engine/data/snapshot manager/data/standby

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab as skip } from '../lab.ts';

const HOME = 'worker-1';
let lab: Lab;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const update = (...flags: string[]) => swarmctl('volume', 'update', ...flags, 'data');
const snapshots = () => readdirSync(lab.stateFile(HOME, 'volumes/.snapshots'));
const reports = (pattern: RegExp) =>
  converges(async () => assert.match(await swarmctl('volume', 'inspect', 'data'), pattern));

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  const manager = (state: string) =>
    swarmctl('node', 'update', '--availability', state, lab.manager);
  const flags =
    '--name db --mount src=data,dst=/data --stop-signal KILL --health-cmd true --health-interval 500ms --health-retries 1';
  const script =
    'head -c 20000000 /dev/urandom >/data/big; while sleep 0.1; do echo >>/data/big; done';
  await manager('pause');
  await swarmctl('service', 'create', ...flags.split(' '), image('busybox'), 'sh', '-c', script);
  await manager('active');
});
after(() => lab?.down());

test('an exceeded pause limit is reported with its remedy', { skip }, async () => {
  await converges(() => update('--standby', '1s', '--snapshot-max-pause', '1ms'));
  await reports(/pause exceeded its limit of 1ms.*--snapshot-max-pause/);
});

test("so is a hook's failure, with its output", { skip }, async () => {
  await update('--snapshot-max-pause', '1m', '--snapshot-before', 'echo $((6 * 7)); exit 3');
  await reports(/snapshot hook of service db exited with code 3: 42/);
});

test('the same task runs through all snapshots', { skip }, async () => {
  await update('--snapshot-before', 'true');
  await reports(/"TakenAt"/);
  assert.match(
    await swarmctl('service', 'ps', 'db', '--format', '{{.CurrentState}}'),
    /^Running.*$/,
  );
});

test('a node that leaves removes its snapshots', { skip }, async () => {
  assert.deepEqual(snapshots(), ['data']);
  await lab.swarmctl(HOME, 'leave');
  await converges(async () => assert.deepEqual(snapshots(), []));
});
