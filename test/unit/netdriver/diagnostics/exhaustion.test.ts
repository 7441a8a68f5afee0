import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exhaustionsIn, isOutOfPorts } from '../../../../netdriver/diagnostics/exhaustion.ts';

const kernelOf = (values: Record<string, string>, connections = 0) => ({
  sysctl: (_: string, key: string) => values[key],
  connectionsTo: () => connections,
});

test('a table of connections is full just below its limit', () => {
  const used = (count: string) =>
    exhaustionsIn(
      kernelOf({
        'net.netfilter.nf_conntrack_count': count,
        'net.netfilter.nf_conntrack_max': '1000',
      }),
      ['a'],
    );
  assert.deepEqual([used('900'), used('999')], [[], [{ netns: 'a', used: '999 of 1000' }]]);
  assert.deepEqual(exhaustionsIn(kernelOf({}), ['a']), [], 'the tracker is not loaded');
});

test('each connection to an address takes one of the ports', () => {
  const range = { 'net.ipv4.ip_local_port_range': '32768\t32770' };
  const isOut = (connections: number) =>
    isOutOfPorts(kernelOf(range, connections), 'a', { address: '10.0.1.2', port: 80 });
  assert.deepEqual([isOut(2), isOut(3)], [false, true]);
});
