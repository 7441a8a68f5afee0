import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { encodeFrame, FRAME, PAYLOAD_MAX } from '../../../../common/port-forward/frames.ts';
import { RefusedError, Tunnel } from '../../../../common/port-forward/tunnel.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { LOOPBACK } from '../../../support/loopback.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const CLOSED_PORT = 1;

async function socketPair(t: TestContext): Promise<[Socket, Socket]> {
  const options = { allowHalfOpen: true, noDelay: true };
  const server = createServer(options).listen(0, LOOPBACK);
  await once(server, 'listening');
  const near = connect({
    ...options,
    host: LOOPBACK,
    port: (server.address() as AddressInfo).port,
  });
  const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')]);
  server.close();
  for (const socket of [near, far]) {
    socket.on('error', () => {});
    onEnd(t, () => void socket.destroy());
  }
  return [near, far];
}

async function bench(t: TestContext) {
  const [wire, far] = await socketPair(t);
  const accepted: Socket[] = [];
  const node = new Tunnel(far, systemClock, async (port) => {
    if (port === CLOSED_PORT) throw new Error('nothing listens');
    const [dialed, server] = await socketPair(t);
    accepted.push(server);
    return dialed;
  });
  const tunnel = new Tunnel(wire, systemClock);
  async function open(early?: (client: Socket, local: Socket) => unknown) {
    const [client, local] = await socketPair(t);
    await early?.(client, local);
    await tunnel.open(80, local);
    return { client, server: accepted.pop() as Socket };
  }
  return { wire, node, tunnel, open };
}

/** Unlike an async iterator, it leaves the other direction open. */
async function readAll(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await once(
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'end',
  );
  return Buffer.concat(chunks);
}

test('either side may speak first and half-close first', async (t) => {
  const { open } = await bench(t);
  for (const order of [
    ['client', 'server'],
    ['server', 'client'],
  ] as const) {
    const ends = await open();
    const [first, second] = [ends[order[0]], ends[order[1]]];
    const data = randomBytes(1_500_000);
    first.end(data);
    second.end(await readAll(second));
    assert.ok(data.equals(await readAll(first)));
  }
});

test('what a client sent before the channel opened survives a refusal', async (t) => {
  const { open, tunnel } = await bench(t);
  for (const sent of ['', 'early']) {
    const { server } = await open(async (client, local) => {
      client.end(sent);
      await assert.rejects(tunnel.open(CLOSED_PORT, local), new RefusedError('nothing listens'));
    });
    assert.equal(`${await readAll(server)}`, sent);
  }
});

test('a stalled reader stops its own sender, and no other connection', async (t) => {
  const { open } = await bench(t);
  let queue: Socket | undefined;
  const stalled = await open((_, local) => {
    queue = local;
  });
  const size = 16 * 2 ** 20;
  stalled.server.end(Buffer.alloc(size));
  await eventually(() => assert.ok(Number(queue?.writableLength) > 256 * 1024));
  const other = await open();
  other.server.end(Buffer.alloc(size / 4));
  assert.equal((await readAll(other.client)).length, size / 4);
  assert.ok(Number(queue?.writableLength) < 2 ** 20);
  assert.equal((await readAll(stalled.client)).length, size);
});

test('a reset or a lost tunnel does not look like the end of the data', async (t) => {
  const { open, node } = await bench(t);
  const [first, second] = [await open(), await open()];
  first.server.resetAndDestroy();
  await assert.rejects(readAll(first.client), { code: 'ECONNRESET' });
  node.close();
  await Promise.all(
    Object.values(second).map((end) => assert.rejects(readAll(end), { code: 'ECONNRESET' })),
  );
});

test('a draining tunnel closes after its last connection', async (t) => {
  const { open, node, tunnel } = await bench(t);
  const { client, server } = await open();
  tunnel.drain();
  server.end();
  await readAll(client);
  client.end('last words');
  assert.equal(`${await readAll(server)}`, 'last words');
  await Promise.all([node.closed, tunnel.closed]);
});

test('a malformed frame closes the tunnel', async (t) => {
  for (const [frame, reason] of [
    [encodeFrame(FRAME.data, 1, Buffer.alloc(PAYLOAD_MAX + 1)), /too large/],
    [encodeFrame(FRAME.open, 0, Buffer.alloc(2)), /used before/],
    [encodeFrame(FRAME.open, 1), /bounds/],
  ] as const) {
    const { wire, node } = await bench(t);
    wire.write(frame);
    assert.match((await node.closed).message, reason);
  }
});

test('an idle tunnel stays open until its peer stops responding', async (t) => {
  const wires = await socketPair(t);
  const [clock, peerClock] = [new VirtualClock(), new VirtualClock()];
  const [tunnel, peer] = [new Tunnel(wires[0], clock), new Tunnel(wires[1], peerClock)];
  for (let period = 0; period < 10; period++) {
    const heard = Promise.all(wires.map((wire) => once(wire, 'readable')));
    await Promise.all([clock.advance(15_000), peerClock.advance(15_000), heard]);
    assert.deepEqual([tunnel.isClosed, peer.isClosed], [false, false]);
  }
  await clock.advance(75_000);
  assert.match((await tunnel.closed).message, /stopped responding/);
});
