import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimsByRange } from '../../../../netdriver/balancer/port-claims.ts';
import { GossipPort } from '../../../../proto/gen/swarm/gossip.ts';
import fc from '../../../support/fast-check.ts';
import { endpointRow } from '../support/rows.ts';

const range = (first: number, length: number, more = {}) =>
  Array.from({ length }, (_, i) => GossipPort.fromPartial({ publishedPort: first + i, ...more }));

test('a range of ports is one claim per task', () => {
  const rows = [1, 2, 3].map(() => endpointRow({ ingressPorts: range(60_536, 5_000) }));
  const groups = claimsByRange(rows).map((group) => group.map(({ first, last }) => [first, last]));
  assert.deepEqual(groups, [Array(3).fill([60_536, 65_535])]);
});

test('every port is in one group, with the claims that it has by itself', () => {
  const settings = fc.record({
    protocol: fc.nat(1),
    snat: fc.boolean(),
    on: fc.subarray(['eth0']),
  });
  const ports = fc
    .array(fc.tuple(fc.integer({ min: 1, max: 12 }), fc.nat(6), settings), { maxLength: 3 })
    .map((ranges) => ranges.flatMap((one) => range(...one)));
  const property = fc.property(fc.array(ports, { maxLength: 4 }), (lists) => {
    const rows = lists.map((ingressPorts) => endpointRow({ ingressPorts }));
    const expected = new Map<string, string[]>();
    for (const { key, record } of rows) {
      for (const { protocol, publishedPort, snat, on } of record.ingressPorts) {
        const port = `${protocol} ${publishedPort}`;
        expected.set(port, [...(expected.get(port) ?? []), `${key} ${snat} ${on}`]);
      }
    }
    const found = claimsByRange(rows).flatMap((group) => {
      const { first = 0, last = 0, port } = group[0] ?? {};
      const claims = group.map(({ row, port: { snat, on } }) => `${row.key} ${snat} ${on}`);
      return range(first, last - first + 1).map(
        ({ publishedPort }) => [`${port?.protocol} ${publishedPort}`, claims] as const,
      );
    });
    assert.deepEqual([new Map(found), found.length], [expected, expected.size]);
  });
  fc.assert(property, { seed: 1 });
});
