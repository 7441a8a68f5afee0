import assert from 'node:assert/strict';
import { test } from 'node:test';
import { frame } from '../../../common/docker/containers/multiplex.ts';
import { DASHBOARD_LIMITS } from '../../../common/limits/dashboard.ts';
import { LogParser, mergeLines } from '../../../dashboard/logs/log-parser.ts';
import { logLine } from '../../../swarmd/api/http/log-format.ts';
import { annotationFrame } from '../../../swarmd/api/logs/annotations.ts';

function line(text: string, second = 0): Buffer {
  const details = { 'com.docker.swarm.node.id': 'n1', 'com.docker.swarm.task.id': 't1', z: 'a b' };
  const time = `2026-01-01T00:00:0${second}.000000000Z`;
  return logLine({ timestamps: true, details: true }, { time, details, data: Buffer.from(text) });
}

for (const isMultiplexed of [true, false]) {
  test(`lines survive any chunking, ${isMultiplexed ? 'in frames' : 'from a TTY'}`, () => {
    const lines = [line('grüß\r\n'), line('\n'), line('  <b>two</b>\n')];
    const bytes = Buffer.concat(lines.map((one) => (isMultiplexed ? frame('stdout', one) : one)));
    for (const size of [1, 7, bytes.length]) {
      const parser = new LogParser(isMultiplexed);
      const parsed = [];
      for (let at = 0; at < bytes.length; at += size)
        parsed.push(...parser.push(bytes.subarray(at, at + size)));
      assert.deepEqual(
        parsed.map(({ taskId, text }) => `${taskId}|${text}`),
        ['t1|grüß', 't1|', 't1|  <b>two</b>'],
      );
    }
  });
}

test('escape sequences are removed, and a long line is cut off', () => {
  const textOf = (text: string) => new LogParser(true).push(frame('stdout', line(text)))[0]?.text;
  assert.equal(textOf('\x1b[1;31mred\x1b[0m\t\x1b]0;title\x07\x1b(Bok\x08\u202e\n'), 'red\tok');
  assert.equal(textOf('x'.repeat(16_000))?.length, DASHBOARD_LIMITS.logLine.max + 1);
});

test("the daemon's warning comes last, and belongs to no task", () => {
  const frames = [
    frame('stderr', line('late', 2)),
    frame('stdout', line('early', 1)),
    frame('error', Buffer.from('node down')),
  ];
  const merged = mergeLines([], new LogParser(true).push(Buffer.concat(frames)));
  assert.deepEqual(
    merged.map(({ taskId, isStderr, text }) => [taskId, isStderr, text]),
    [
      ['t1', false, 'early'],
      ['t1', true, 'late'],
      ['', false, 'node down'],
    ],
  );
});

test('a task is named, and its exit follows its last line', () => {
  const exit = {
    Type: 'exit',
    TaskID: 't1',
    Time: '2026-01-01T00:00:03.000000000Z',
    ExitCode: 137,
  } as const;
  const frames = [
    annotationFrame({ Type: 'task', TaskID: 't1', ServiceName: 'web', Slot: 2, NodeName: 'n' }),
    frame('stdout', line('last', 2)),
    annotationFrame({ ...exit, Reason: 'oom-killed' }),
    annotationFrame({ ...exit, Reason: 'stopped' }),
  ];
  assert.deepEqual(
    new LogParser(true)
      .push(Buffer.concat(frames))
      .map((one) => [one.taskName, one.exit, one.text]),
    [
      ['web.2', undefined, 'last'],
      ['web.2', 'failed', 'was killed: out of memory (exit code 137)'],
      ['web.2', 'ended', 'was stopped (exit code 137)'],
    ],
  );
});

test('the oldest lines are dropped', () => {
  const { max } = DASHBOARD_LIMITS.logLines;
  const lines = new LogParser(false).push(Buffer.concat(Array(max + 3).fill(line('x\n'))));
  const merged = mergeLines([], lines);
  assert.deepEqual([merged.length, merged[0]?.id], [max, 3]);
});
