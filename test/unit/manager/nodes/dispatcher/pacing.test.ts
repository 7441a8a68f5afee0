import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  SENDS_PER_TURN,
  SendPacer,
} from '../../../../../manager/nodes/dispatcher/assignments/send-pacer.ts';
import { BroadcastTimer } from '../../../../../manager/nodes/dispatcher/broadcast-timer.ts';
import { settle, VirtualClock } from '../../../../support/virtual-clock.ts';

test('1,000 sessions that wake together send in order, a few per turn, and queue for one turn at a time', async () => {
  const turns: (() => void)[] = [];
  const pacer = new SendPacer({ yieldTurn: () => new Promise((resolve) => turns.push(resolve)) });
  const sessions = Array.from({ length: 1_000 }, (_, i) => i);
  const sent: number[] = [];
  for (const session of sessions) void pacer.admit().then(() => sent.push(session));
  for (let turn = 1; sent.length < sessions.length; turn++) {
    await settle();
    assert.equal(sent.length, Math.min(sessions.length, turn * SENDS_PER_TURN));
    assert.ok(turns.length <= 1, `${turns.length} turns are requested`);
    turns.shift()?.();
  }
  assert.deepEqual(sent, sessions);
});

test('joins are broadcast to 1,000 sessions every 4 s, and any other change within 1 s', async () => {
  const clock = new VirtualClock();
  let broadcasts = 0;
  const timer = new BroadcastTimer(clock, () => broadcasts++);
  for (let join = 0; join < 100; join++) {
    timer.schedule(1_000, true);
    await clock.advance(100);
  }
  assert.equal(broadcasts, 3);
  timer.schedule(1_000, false);
  await clock.advance(1_000);
  assert.equal(broadcasts, 4);
});
