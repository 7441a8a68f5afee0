import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Attempt } from '../../../../../netdriver/index.ts';
import { sourceOn } from '../../../../../swarmd/diagnostics/trace/destinations.ts';
import { Tracing } from '../../../../../swarmd/diagnostics/trace/tracing.ts';
import { verdictOf } from '../../../../../swarmd/diagnostics/trace/verdict.ts';
import type { ClusterNode } from '../../../../../swarmd/node-rpc/nodes.ts';
import { A, B, facts, leg, outcome } from './builders.ts';

test('a UDP port is traced on the silent node if other nodes respond', async (t) => {
  const nodes = ['a', 'b'].map((id) => ({ id, name: id, ip: id }) as ClusterNode);
  const target = { name: 'dns', port: 53, protocol: 'udp', family: 4 } as const;
  const resolved = { target, addresses: ['a'], meaning: [], entries: nodes };
  const worst = (answering: string) => {
    const tracing = new Tracing({ call: { nodes } } as never);
    t.mock.method(
      tracing,
      'ask',
      async (...[, , , attempts]: [unknown, string, string, Attempt[]]) =>
        attempts.map(({ address }) => outcome(address === answering ? 'answered' : 'silent', 1)),
    );
    return tracing.worstEntry(resolved, sourceOn);
  };
  assert.deepEqual((await worst('a')).addresses, ['b']);
  assert.equal(await worst('nobody'), resolved);
});

test('a stale endpoint is not blamed on its node', async (t) => {
  const nodes = [A, B].map((id) => ({ id, name: id, isUp: true }));
  const ask = async () => ({ node: nodes[1], status: 200, json: { State: {} } });
  const tracing = new Tracing({ call: { nodes, ask } } as never);
  const stale = leg(1, outcome('silent', 2));
  t.mock.method(tracing, 'ask', async (_node: unknown, method: string) =>
    method === 'destination' ? { candidates: [stale.candidate] } : undefined,
  );
  t.mock.method(tracing, 'follow', async (...[, , { parts }]: Parameters<Tracing['follow']>) =>
    facts({ legs: parts.map((part) => ({ ...part, outcome: stale.outcome })) }),
  );
  const { from, target } = facts();
  const { causes } = verdictOf(
    await tracing.run(from, { target, addresses: ['10.0.1.1'], meaning: [] }),
  );
  assert.deepEqual(
    causes.map(({ what }) => what),
    ['a has a stale endpoint for web.1: node b is up, but no longer runs that container.'],
  );
});
