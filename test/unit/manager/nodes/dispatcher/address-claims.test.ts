import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorMessage } from '../../../../../common/base/errors.ts';
import { originalIn } from '../../../../../common/cluster/cloned-node.ts';
import type { SessionMessage } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { NodeDescription } from '../../../../../proto/gen/swarm/types.ts';
import { settle } from '../../../../support/virtual-clock.ts';
import { type Harness, harness, Reader } from './harness.ts';
import { node } from './objects.ts';

const caller = { nodeId: 'n1', addr: '' };
const [OLD, NEW] = ['192.0.2.1', '192.0.2.2'];
const at = (ip: string): NodeDescription =>
  NodeDescription.fromPartial({ gossipAddr: `${ip}:7946` });

async function newLeader(): Promise<Harness> {
  const world = await harness([{ ...node('n1'), description: at(OLD) }]);
  await world.dispatcher.start();
  return world;
}

async function register(
  world: Harness,
  ip: string,
  sessionId = '',
): Promise<Reader<SessionMessage>> {
  const request = { description: at(ip), sessionId };
  const reader = new Reader((signal) => world.dispatcher.session(caller, request, signal));
  await settle();
  return reader;
}

test('a clone that reaches a new leader first neither registers nor rate-limits the original', async () => {
  const world = await newLeader();
  for (let i = 0; i < 6; i++)
    assert.match(errorMessage((await register(world, NEW)).error), /waiting/);
  const original = await register(world, OLD, 'earlier');
  for (let i = 0; i < 2; i++) {
    assert.match(errorMessage((await register(world, NEW)).error), /waiting/);
    world.dispatcher.heartbeat(caller, original.last.sessionId);
  }
  assert.equal(originalIn(errorMessage((await register(world, NEW)).error)), OLD);
  assert.equal(original.ended, false);
  assert.equal(world.node('n1').status?.addr, OLD);
});

test('a running node moves at once, and a restarted one when its old address is silent', async () => {
  const world = await newLeader();
  await register(world, NEW, (await register(world, OLD)).last.sessionId);
  await register(world, OLD);
  assert.equal(world.node('n1').status?.addr, NEW);
  await world.clock.advance(8_000);
  await register(world, OLD);
  assert.equal(world.node('n1').status?.addr, OLD);
});
