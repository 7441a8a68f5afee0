import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { createLogger } from '../../../../../common/log/logger.ts';
import { FinishedLogs } from '../../../../../worker/engine/logs/finished-logs.ts';
import type { ContainerEntry } from '../../../../../worker/engine/state/container.ts';
import { LogNode } from './fixture.ts';

const MIB = 1024 * 1024;

function setUp(t: TestContext) {
  const { dir } = new LogNode(t);
  const entries: ContainerEntry[] = [];
  const logs = new FinishedLogs(
    {
      logger: createLogger('silent'),
      table: { all: () => entries },
      logs: {
        filesOf: ({ id }) => ({ path: join(dir, id, 'log') }),
        hasBacklog: (id) => id === 'undelivered',
      },
    },
    { dir },
  );
  /** A container with sparse log files, newest first. */
  const add = (
    id: string,
    sizes: readonly number[],
    { taskId = id, status = 'exited', finishedAt = 1 } = {},
  ) => {
    mkdirSync(join(dir, id));
    for (const [age, size] of sizes.entries()) {
      const path = join(dir, id, age > 0 ? `log.${age}` : 'log');
      writeFileSync(path, '');
      truncateSync(path, size);
    }
    entries.push({ record: { id, taskId, state: { status, finishedAt } } } as ContainerEntry);
  };
  return { add, dir, logs, filesOf: (id: string) => readdirSync(join(dir, id)).sort().join(' ') };
}

test('the rotated logs of finished tasks get a share of the disk, and the oldest go first', async (t) => {
  const { add, dir, filesOf, logs } = setUp(t);
  add('new', [MIB, MIB], { finishedAt: 2 });
  assert.equal(await logs.trim(), false);
  const { bavail, bsize } = statfsSync(dir);
  add('old', [MIB, MIB, (bavail * bsize) / 4]);
  assert.equal(await logs.trim(), true);
  assert.deepEqual(['old', 'new'].map(filesOf), ['.truncated log log.1', 'log log.1']);
});

test("a full disk spares a log's end, running tasks, other containers and undelivered lines", async (t) => {
  const { add, filesOf, logs } = setUp(t);
  add('crashed', [10, MIB, MIB]);
  add('running', [MIB, MIB], { status: 'running' });
  add('standalone', [MIB, MIB], { taskId: '' });
  add('undelivered', [MIB, MIB]);
  await logs.trim(0);
  assert.equal(filesOf('crashed'), '.truncated log log.1');
  for (const id of ['running', 'standalone', 'undelivered']) assert.equal(filesOf(id), 'log log.1');
});
