import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Unreachability,
  unreachabilityProblem,
} from '../../../swarmd/diagnostics/unreachable.ts';

const told = (more: Partial<Unreachability>): string => {
  const node = { name: 'b', gossipPort: 7946, isUp: false };
  const own = { name: 'a', ip: '192.0.2.1' };
  return unreachabilityProblem({ node, own, detours: [], answers: [], ...more }).what;
};

test('why a node is away follows from who reaches it, and how far', () => {
  const silent = { kind: 'silent', mark: 1 } as const;
  assert.match(told({ outcome: silent }), /^No other node gets an answer/);
  assert.match(told({ outcome: silent, answers: ['c'] }), /^It answers c, and not a\.$/);
  assert.match(told({ outcome: { ...silent, replyMs: 1 } }), /no connection to 7946\/tcp in/);
  assert.match(told({ outcome: { kind: 'refused', mark: 1 } }), /swarmd does not run there/);
  assert.match(told({ outcome: { kind: 'answered', mark: 1 } }), /does not speak as b/);
  const detour = { netns: '', address: '192.0.2.2', failure: 'EINVAL' };
  assert.equal(told({ detours: [detour] }), 'a cannot send to 192.0.2.2: a route throws it away.');
});

test('a node that is ready and refuses may have a firewall that rejects', () => {
  const node = { name: 'b', gossipPort: 7946, isUp: true };
  assert.match(told({ node, outcome: { kind: 'refused', mark: 1 } }), /a firewall rejects 7946/);
});
