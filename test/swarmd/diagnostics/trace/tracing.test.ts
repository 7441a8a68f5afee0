import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Attempt } from '../../../../netdriver/index.ts';
import { sourceOn } from '../../../../swarmd/diagnostics/trace/destinations.ts';
import { Tracing } from '../../../../swarmd/diagnostics/trace/tracing.ts';
import type { ClusterNode } from '../../../../swarmd/node-rpc/nodes.ts';
import { outcome } from './builders.ts';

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
