import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filtersInUse } from '../../../../../netdriver/kernel/conntrack/arguments.ts';

test('of many filters those are left whose port somebody asked for', () => {
  const flow = (port: number) =>
    `udp 17 29 src=10.0.0.1 dst=10.0.0.2 sport=4 dport=${port} src=10.0.0.3 dst=10.0.0.1 sport=9 dport=4`;
  const filters = [{ originalPort: 4 }, { originalPort: 53 }, { replySource: '10.0.0.3' }];
  assert.deepEqual(filtersInUse(filters, `${flow(53)}\n${flow(80)}\n`), filters.slice(1));
});
