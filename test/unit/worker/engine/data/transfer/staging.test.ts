import assert from 'node:assert/strict';
import { existsSync, utimesSync, watch } from 'node:fs';
import { test } from 'node:test';
import { pino } from 'pino';
import { systemClock } from '../../../../../../common/async/clock.ts';
import { Staging, transferKey } from '../../../../../../worker/engine/data/transfer/staging.ts';
import { Reclaimer } from '../../../../../../worker/engine/disk/reclaimer.ts';
import { scratch } from './trees.ts';

const logger = pino({ level: 'silent' });
const components = {
  clock: systemClock,
  logger,
  reclaimer: new Reclaimer({ logger }, { dir: '/' }),
};

test('a restart keeps recent staged data, and collects abandoned data', async (t) => {
  const staging = new Staging(components, { dir: scratch(t) });
  const [recent, abandoned] = [transferKey('recent'), transferKey('abandoned')];
  for (const key of [recent, abandoned]) await staging.create(key);
  utimesSync(staging.pathOf(abandoned), 0, 0);
  const watcher = watch(staging.dir);
  const collected = new Promise<void>((resolve) => {
    watcher.on('change', (_, name) => {
      if (`${name}`.startsWith('trash') && !existsSync(staging.pathOf(`${name}`))) resolve();
    });
  });
  await staging.start();
  await collected;
  watcher.close();
  await staging.stop();
  assert.deepEqual(
    [recent, abandoned].map((key) => existsSync(staging.pathOf(key))),
    [true, false],
  );
});
