import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorCode, SwarmError } from '../../../../common/base/errors.ts';
import { type LeaderLogsComponents, leaderLogs } from '../../../../manager/server/leader-logs.ts';
import { LogMessage, LogStream, SubscribeLogsRequest } from '../../../../proto/gen/swarm/logs.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

interface Reign {
  /** Given to those who ask this leader, as `task text second`. */
  readonly lines: readonly string[];
  /** How it ends; undefined for the end of the logs. */
  readonly end?: ErrorCode;
  readonly lastsMs?: number;
}

/** What a client hears while one leader after the other serves it, and what each of them is asked for. */
async function heard(options: object, ...reigns: Reign[]) {
  const clock = new VirtualClock();
  const asked: SubscribeLogsRequest[] = [];
  async function* subscribe(request: SubscribeLogsRequest) {
    asked.push(request);
    const { lines, end, lastsMs = 0 } = reigns[asked.length - 1]!;
    yield { messages: lines.map(lineOf) };
    if (lastsMs > 0) await new Promise<void>((resolve) => clock.setTimer(lastsMs, resolve));
    if (end) throw new SwarmError(end, 'no');
  }
  const components = {
    clock,
    consensus: { isLeader: true, leader: () => ({ self: true }) },
    leadership: { role: { logBroker: { subscribe } } },
  } as unknown as LeaderLogsComponents;
  const request = SubscribeLogsRequest.fromPartial({ options });
  const texts: string[] = [];
  const reading = (async () => {
    const lines = leaderLogs(components, request, new AbortController().signal);
    for await (const { data } of lines) texts.push(data.toString());
  })().catch(({ code }) => texts.push(code));
  await clock.advance(100_000);
  await reading;
  return { texts: texts.join(' '), asked };
}

function lineOf(line: string): LogMessage {
  const [taskId, text = '', second] = line.split(' ');
  return LogMessage.fromPartial({
    context: { taskId },
    stream: LogStream.STDOUT,
    timestamp: new Date(Number(second) * 1_000),
    data: Buffer.from(text),
  });
}

test('the next leader goes on where the last one ended', async () => {
  const first: Reign = { lines: ['a one 1', 'a two 2', 'b x 1'], end: 'SWM_LEADER_LOST' };
  // Two lines of the same moment, of which one was told.
  const next = ['a one 1', 'a two 2', 'a three 2', 'b x 1', 'b y 3', 'c z 1'];
  const { texts } = await heard({}, first, { lines: next });
  assert.equal(texts, 'one two x three y z');
});

test('who wanted the last lines, or only new ones, is told what came meanwhile', async () => {
  const first: Reign = { lines: ['a one 1', 'b x 5'], end: 'SWM_LEADER_LOST' };
  const some = await heard({ tail: -2, follow: true }, first, { lines: ['a two 2'] });
  const { tail, since, follow } = some.asked[1]!.options!;
  assert.deepEqual([tail, since?.getTime(), follow], [0, 1_000, true]);
  const none = await heard({ tail: -1 }, { lines: [], end: 'SWM_NOT_LEADER' }, { lines: [] });
  assert.deepEqual(none.asked[0]!.options?.since, undefined);
  assert.deepEqual(none.asked[1]!.options?.since, new Date(new VirtualClock().now()));
});

test('a leader may be lost after hours of silence', async () => {
  const silent: Reign = { lines: [], lastsMs: 50_000, end: 'SWM_LEADER_LOST' };
  assert.equal((await heard({ follow: true }, silent, { lines: ['a new 1'] })).texts, 'new');
});

test('what a leader says of the logs is an answer, and is not asked for again', async () => {
  const { texts, asked } = await heard({}, { lines: [], end: 'SWM_UNAVAILABLE' });
  assert.deepEqual([texts, asked.length], ['SWM_UNAVAILABLE', 1]);
});
