import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { RequestLink } from '../../../../netdriver/gossip/transport/request-link.ts';
import { memoryInUse } from '../../../support/memory.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

/** One question without data. */
const PROBE = Buffer.from('000000000000000001', 'hex');

function linked({ mayRead }: { mayRead: boolean }) {
  const clock = new VirtualClock();
  const socket = new PassThrough();
  const seen = { asked: 0, closed: 0 };
  const answer = async () => {
    seen.asked++;
    return Buffer.alloc(0);
  };
  const closed = () => {
    seen.closed++;
  };
  const init = { mayRead: () => mayRead, answer, closed };
  const link = new RequestLink({ clock, socket: socket as unknown as TLSSocket }, init);
  return { clock, link, seen, socket };
}

test('a peer that sends too much, and goes, is forgotten', async () => {
  const { clock, seen, socket } = linked({ mayRead: false });
  socket.write(PROBE);
  await clock.advance(1);
  socket.destroy();
  await clock.advance(1_000);
  assert.deepEqual(seen, { asked: 0, closed: 1 });
});

test('a request that comes byte by byte takes no more memory than another', async () => {
  const { clock, link, seen, socket } = linked({ mayRead: true });
  const size = 200_000;
  const header = Buffer.from(PROBE);
  header.writeUInt32BE(size, 0);
  const before = memoryInUse();
  socket.write(header);
  for (let i = 1; i < size; i++) {
    socket.write(Buffer.from([i]));
    if (i % 1_000 === 0) await clock.advance(0);
  }
  await clock.advance(1);
  assert.equal(seen.asked, 0);
  assert.ok(memoryInUse() - before < 6 * size, 'it takes six times as much');
  socket.write(Buffer.from([0]));
  await clock.advance(1);
  assert.equal(seen.asked, 1);
  link.close();
});
