import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message } from '@chainsafe/libp2p-gossipsub';
import type { PeerId } from '@libp2p/interface';
import { paced, publishLimit } from '../../../../netdriver/gossip/transport/pubsub.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a peer that floods is read from slowly, and nobody else', async () => {
  const clock = new VirtualClock();
  const handled = { flood: 0, other: 0 };
  const handle = async (from: { toString(): string }) => {
    handled[from.toString() as 'flood' | 'other'] += 1;
  };
  const limited = paced(handle, clock, new AbortController().signal);
  const read = async () => {
    for (let i = 0; i < 10_000; i++) await limited('flood', { messages: [1] });
  };
  void read();
  await clock.advance(10_000);
  const expected = 2_000 / 2 + (10 * 300) / 2;
  assert.ok(Math.abs(handled.flood - expected) < 10, `${handled.flood} of ${expected}`);
  await limited('other', { messages: [1] });
  assert.equal(handled.other, 1);
});

test('what nobody waits for is dropped, however many connections a peer makes', async () => {
  const clock = new VirtualClock();
  let handled = 0;
  const handle = async () => {
    handled += 1;
  };
  const limited = paced(handle, clock, new AbortController().signal);
  for (let i = 0; i < 10_000; i++) void limited('flood', { messages: Array(2_000) });
  await clock.advance(60_000);
  assert.equal(handled, 2);
});

test('who is no member is not passed on, and takes no memory', () => {
  const limit = publishLimit(new VirtualClock(), { isMember: (peerId) => peerId === 'n1' });
  const judge = (from: string) =>
    limit({} as PeerId, { type: 'signed', from: { toString: () => from } } as unknown as Message);
  assert.deepEqual(['n1', 'stranger'].map(judge), ['accept', 'ignore']);
});
