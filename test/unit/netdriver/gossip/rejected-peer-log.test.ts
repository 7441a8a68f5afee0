import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '../../../../common/log/logger.ts';
import { RejectedPeerLog } from '../../../../netdriver/gossip/transport/rejected-peer-log.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const MINUTE = 60_000;

test('each address that is refused has one line an hour, and a node that joins has none', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const warn = ({ address }: { address: string }, text: string) => lines.push(`${address} ${text}`);
  const log = new RejectedPeerLog({ clock, logger: { warn } as unknown as Logger });
  const [port, key] = [
    'protocol handshake failed',
    'its key does not belong to a swarm member',
  ].map((why) => `rejected a connection on the gossip port: ${why}`);
  for (let i = 0; i < 3; i++) log.report('10.0.0.1', undefined);
  log.report('10.0.0.2', 'a new node');
  assert.deepEqual(lines.splice(0), [`10.0.0.1 ${port}`]);
  await clock.advance(MINUTE);
  log.report('10.0.0.2', 'still none');
  log.report('10.0.0.1', undefined);
  assert.deepEqual(lines.splice(0), [`10.0.0.2 ${key}`]);
  await clock.advance(60 * MINUTE);
  for (let i = 0; i < 2_000; i++) log.report(`2001:db8::${i}`, undefined);
  assert.equal(lines.length, 1_000);
});
