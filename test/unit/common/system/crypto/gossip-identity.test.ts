import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseIpPort } from '../../../../../common/net/ip-port.ts';
import { privateKeyOf } from '../../../../../common/system/crypto/ed25519.ts';
import {
  isGossipIdentityProven,
  isSignedFor,
  peerIdOf,
  proveGossipIdentity,
  publicKeyOf,
  signFor,
} from '../../../../../common/system/crypto/gossip-identity.ts';

const key = privateKeyOf(new Uint8Array(32).fill(1));
const owner = { clusterId: 'c1', nodeId: 'n1' };

test('a peer id has the key that checks what its node signed', () => {
  const publicKey = publicKeyOf(peerIdOf(key));
  assert.ok(publicKey);
  assert.ok(isGossipIdentityProven(publicKey, owner, proveGossipIdentity(key, owner)));
});

test('a proof is for one node of one cluster', () => {
  const proof = proveGossipIdentity(key, owner);
  assert.ok(!isGossipIdentityProven(key, { ...owner, nodeId: 'n2' }, proof));
  assert.ok(!isGossipIdentityProven(key, { ...owner, clusterId: 'c2' }, proof));
  assert.ok(!isGossipIdentityProven(key, owner, Buffer.alloc(0)));
});

test('what was signed for one purpose is good for no other', () => {
  const content = Buffer.from('x');
  const signature = signFor('probe', content, key);
  assert.ok(isSignedFor('probe', content, signature, key));
  assert.ok(!isSignedFor('row', content, signature, key));
});

test('what is no peer id of an Ed25519 key has no key', () => {
  const id = peerIdOf(key);
  const others = ['', 'x', '0', id.slice(1), `${id}1`, `${id.slice(0, -1)}!`, 'x'.repeat(1e6)];
  for (const other of others) assert.equal(publicKeyOf(other), undefined, other.slice(0, 60));
});

test('an address is an IP and a port', () => {
  assert.deepEqual(parseIpPort('10.0.0.1:7946'), { ip: '10.0.0.1', port: 7946 });
  assert.deepEqual(parseIpPort('[2001:db8::1]:1'), { ip: '2001:db8::1', port: 1 });
  const none = ['', '10.0.0.1', '10.0.0.1:0', '10.0.0.1:65536', 'host:1', '10.0.0:1', ':1'];
  none.push('::1:7946', '[10.0.0.1]:1', '[fe80::1%eth0]:1', '10.0.0.1:1 ', '10.0.0.1:1e3', '[]:1');
  for (const text of none) assert.equal(parseIpPort(text), undefined, text);
});
