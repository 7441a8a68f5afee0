import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { grepPattern } from '../../../../../common/docker/logs/grep-pattern.ts';
import { createLogger } from '../../../../../common/log/logger.ts';
import { KeptLogs } from '../../../../../worker/engine/logs/kept/kept-logs.ts';
import {
  DEFAULT_RETENTION,
  evictions,
  retentionOn,
} from '../../../../../worker/engine/logs/kept/retention.ts';
import type {
  KeptLog,
  LogRetention,
  TaskLogOptions,
} from '../../../../../worker/engine/logs/kept/types.ts';
import { TaskLogs } from '../../../../../worker/engine/logs/task-logs.ts';
import { newState } from '../../../../../worker/engine/record/record.ts';
import type { ContainerEntry } from '../../../../../worker/engine/state/container.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { LogNode, numbered } from './fixture.ts';

const MIB = 1024 * 1024;

/** A task's container that has printed the numbers up to `last`, and exited. */
async function exited(
  t: TestContext,
  last: number,
  config = {},
  retention: Partial<LogRetention> = {},
) {
  const node = new LogNode(t);
  await node.run('json-file', config);
  await node.print(numbered(1, last));
  await node.log?.close();
  const state = { ...newState, status: 'exited' as const, startedAt: 1, exitCode: 3 };
  const record = { ...node.record, taskId: 't1', state };
  const dir = join(node.dir, 'task-logs');
  const clock = new VirtualClock();
  let entry = { record } as unknown as ContainerEntry | undefined;
  const start = () => {
    const init = { dir, retention: { ...DEFAULT_RETENTION, ...retention } };
    const keptLogs = new KeptLogs({ clock, logger: createLogger('silent') }, init);
    const logs = new TaskLogs({ clock, keptLogs, logs: node.logs, table: { byId: () => entry } });
    t.after(() => logs.stop());
    const read = async (options: Partial<TaskLogOptions> = {}, afterBatch = async () => {}) => {
      const all = { stdout: true, stderr: true, follow: false, cancel: t.signal, ...options };
      let text = '';
      for await (const lines of logs.read(record.id, all)) {
        text += lines.map(({ data }) => data).join('');
        await afterBatch();
      }
      return text;
    };
    return { keptLogs, logs, read };
  };
  const daemon = start();
  const remove = async () => {
    await daemon.logs.keep(record, undefined);
    rmSync(node.containerDir, { recursive: true, force: true });
    entry = undefined;
  };
  return { ...daemon, clock, dir, node, record, remove, start };
}

test('a reader gets every line once, though the container is removed between two files', async (t) => {
  const { dir, node, read, record, remove, start } = await exited(t, 300, {
    'max-size': '4k',
    'max-file': '9',
    compress: 'true',
  });
  const { ino } = statSync(node.logs.pathOf(record));
  assert.equal(await read({}, remove), numbered(1, 300));
  assert.equal(statSync(join(dir, record.id, 'log')).ino, ino);
  const restarted = start();
  const [kept] = (await restarted.logs.kept()).logs;
  assert.deepEqual([kept?.taskId, kept?.exit?.code, kept?.exit?.reason], ['t1', 3, 'exited']);
  assert.equal(await restarted.read(), numbered(1, 300));
  assert.equal(restarted.logs.isTruncated(record.id), false);
});

test('a start deletes what a crash left incomplete, and leaves a newer format alone', async (t) => {
  const { dir, record, remove, start } = await exited(t, 1);
  await remove();
  for (const [name, facts] of Object.entries({
    incomplete: '',
    damaged: '{',
    newer: '{"version":2}',
  })) {
    mkdirSync(join(dir, name));
    writeFileSync(join(dir, name, facts ? 'task.json' : 'log'), facts);
  }
  assert.equal([...(await start().logs.kept()).logs].length, 1);
  assert.deepEqual(readdirSync(dir).sort(), [record.id, 'newer']);
});

test("a log over its service's limit keeps its end, and expires with a record", async (t) => {
  const { clock, keptLogs, logs, read, record, remove, start } = await exited(
    t,
    5_000,
    {},
    { serviceBytes: 40_000, maxAgeMs: 1_000 },
  );
  await remove();
  const text = await read();
  assert.equal(text, numbered(Number.parseInt(text, 10), 5_000));
  assert.ok(
    text.length > 100 && text.length < 2_000 && logs.isTruncated(record.id),
    'it was not cut',
  );
  await clock.advance(1_000);
  await keptLogs.trim();
  const { logs: left, expiries } = await start().logs.kept();
  assert.deepEqual([[...left], expiries.map(({ reason }) => reason)], [[], ['age']]);
});

test('tail counts matches, and a pattern that backtracks ends', async (t) => {
  const { node, read, record } = await exited(t, 5_000);
  assert.equal(await read({ grep: '^[[:digit:]]00$', tail: 2 }), '800\n900\n');
  assert.equal(await read({ grep: '4999' }), '4999\n');
  const line = {
    log: `${'a'.repeat(60)}!\n`,
    stream: 'stdout',
    time: '2030-01-01T00:00:00.000000000Z',
  };
  writeFileSync(node.logs.pathOf(record), `${JSON.stringify(line)}\n`);
  assert.equal(await read({ grep: '^(a+)+$' }), '');
  await assert.rejects(read({ grep: '^(a+)+\\1$' }), { code: 'SWM_INVALID_ARGUMENT' });
  assert.throws(() => grepPattern('a('), /"a\(" is not a regular expression/);
});

const logsOf = (serviceId: string, count: number, bytes: number, createdAt: number) =>
  Array.from(
    { length: count },
    (_, at) => ({ serviceId, parent: '', bytes, keptAt: 0, createdAt: createdAt + at }) as KeptLog,
  );

test('a chatty or crashing service evicts only its own logs', () => {
  const logs = [
    ...logsOf('quiet', 3, MIB, 0),
    ...logsOf('chatty', 3, 100 * MIB, 10),
    ...logsOf('loop', 1_002, 1, 20),
  ];
  const evicted = (limits: Partial<LogRetention>) =>
    evictions(logs, { ...DEFAULT_RETENTION, ...limits }, 0).map(
      ({ log }) => `${log.serviceId} ${log.createdAt}`,
    );
  assert.deepEqual(evicted({}), ['chatty 10', 'loop 20', 'loop 21']);
  assert.deepEqual(evicted({ nodeBytes: 50 * MIB }).slice(3), ['chatty 11', 'chatty 12']);
});

test('the limit shrinks with the free disk space', () => {
  const limit = (freeMib: number) =>
    retentionOn(
      DEFAULT_RETENTION,
      { bavail: freeMib, bfree: freeMib, blocks: 40_000, bsize: MIB, files: 0, ffree: 0 },
      100 * MIB,
    ).nodeBytes / MIB;
  assert.deepEqual([20_000, 900, 10].map(limit), [1_024, 100, 0]);
});
