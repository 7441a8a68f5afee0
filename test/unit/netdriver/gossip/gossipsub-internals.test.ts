import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const ENTRY = import.meta.resolve('@chainsafe/libp2p-gossipsub');
const source = (file: string): string => readFileSync(new URL(file, ENTRY), 'utf8');

// If gossipsub bypassed a replaced member, gossip would still work, but with idle wake-ups or no rate limit.
test('gossipsub calls the members that Pubsub replaces', () => {
  const router = source('gossipsub.js');
  assert.match(router, /await this\.handleReceivedRpc\(peerId, rpc\)/);
  assert.match(router, /setTimeout\(this\.runHeartbeat,/);
  assert.match(router, /this\.score\.start\(\)/);
});

test('gossipsub has the members that Pubsub uses', () => {
  const router = source('gossipsub.js');
  assert.match(router, /async heartbeat\(\) \{/);
  assert.match(router, /this\.streamsOutbound\.set\(id,/);
  assert.match(source('score/peer-score.js'), /setInterval\(.*this\.background\(\)/);
});
