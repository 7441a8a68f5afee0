import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Unreachability,
  unreachabilityProblem,
} from '../../../../swarmd/diagnostics/unreachable.ts';

const told = (more: Partial<Unreachability>): string => {
  const node = { name: 'b', gossipPort: 7946, isUp: false };
  const own = { name: 'a', ip: '192.0.2.1' };
  return unreachabilityProblem({ node, own, misroutes: [], answers: [], ...more }).what;
};

test('the diagnosis of an unreachable node depends on which nodes reach it, and how far', () => {
  const silent = { kind: 'silent', mark: 1 } as const;
  assert.match(told({ outcome: silent }), /^No other node can reach it/);
  assert.match(
    told({ outcome: silent, answers: ['c'] }),
    /^It is reachable from c, but not from a\.$/,
  );
  assert.match(told({ outcome: { ...silent, replyMs: 1 } }), /not accept connections on 7946\/tcp/);
  assert.match(told({ outcome: { kind: 'refused', mark: 1 } }), /swarmd is not running/);
  assert.match(told({ outcome: { kind: 'answered', mark: 1 } }), /does not identify as b/);
  const misroute = { netns: '', address: '192.0.2.2', failure: 'EINVAL' };
  assert.equal(
    told({ misroutes: [misroute] }),
    'a cannot send to 192.0.2.2: a blackhole route matches.',
  );
});

test('a node that is ready and refuses may have a firewall that rejects', () => {
  const node = { name: 'b', gossipPort: 7946, isUp: true };
  assert.match(told({ node, outcome: { kind: 'refused', mark: 1 } }), /a firewall rejects 7946/);
});
