import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { privateKeyOf } from '../../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../../common/system/crypto/gossip-identity.ts';
import { createGossip, type Gossip } from '../../../../netdriver/gossip/index.ts';
import {
  MemberSockets,
  type Purpose,
} from '../../../../netdriver/gossip/transport/member-sockets.ts';
import type { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { eventually } from '../../../support/eventually.ts';
import fc from '../../../support/fast-check.ts';
import { freeAddr, LOOPBACK } from '../../../support/loopback.ts';
import { memoryInUse } from '../../../support/memory.ts';
import { damaged } from '../support/damaged.ts';

/** How many messages a stranger sends, and a hostile member for each purpose. */
const MESSAGES = Number(process.env['GOSSIP_SOCKET_MESSAGES'] ?? 10_000);
const AT_ONCE = 50;
/** Bytes that what is left of so many messages would exceed. */
const GROWTH_MAX = 4 * 1024 * 1024;
const NET = 'net1';
const PATIENCE_MS = 60_000;
const open = new AbortController().signal;

class Member {
  readonly gossipKey = randomBytes(32);
  readonly peerId = peerIdOf(privateKeyOf(this.gossipKey));
  addr = '';

  constructor(readonly nodeId: string) {}

  get record(): GossipPeer {
    const { nodeId, peerId, addr } = this;
    const where = {
      dataPathAddr: LOOPBACK,
      espNonce: Buffer.alloc(0),
      wireguardKey: Buffer.alloc(0),
    };
    return { nodeId, peerId, addr, isManager: false, ...where };
  }
}

/** Has a key and a place in the swarm, or none, and takes down what an honest node says to it. */
class Hostile extends Member {
  readonly heard = new Map<Purpose, Buffer[]>();
  sockets!: MemberSockets;

  async listen(): Promise<void> {
    this.addr = await freeAddr();
    this.sockets = new MemberSockets({
      gossipKey: this.gossipKey,
      listen: this.addr,
      admits: () => true,
      onRefused: () => undefined,
      accept: (_, purpose, socket) => {
        const list = this.heard.get(purpose) ?? [];
        this.heard.set(purpose, list);
        socket.on('data', (chunk: Buffer) => list.length < 100 && list.push(chunk));
      },
    });
    await this.sockets.listen();
  }
}

describe('hostile connections to the port of gossip', () => {
  const lines: Record<string, unknown>[] = [];
  const warn = (line: Record<string, unknown>) => lines.push(line);
  const logger = { warn, error: warn, info: () => {}, debug: () => {} } as unknown as Logger;
  const [victim, friend] = [new Member('a'), new Member('b')];
  const [evil, stranger] = [new Hostile('evil'), new Hostile('stranger')];
  const nodes = new Map<string, Gossip>();
  let count = 0;

  before(async () => {
    await evil.listen();
    await stranger.listen();
    for (const member of [victim, friend]) {
      const gossip = createGossip({ clock: systemClock, random: systemRandom, logger });
      member.addr = await freeAddr();
      const where = { advertiseAddr: LOOPBACK, dataPathAddr: LOOPBACK, dataPathPort: 4789 };
      const { addr: gossipListen, gossipKey, nodeId } = member;
      await gossip.start({ nodeId, gossipKey, gossipListen, ...where });
      nodes.set(nodeId, gossip);
    }
    for (const gossip of nodes.values()) {
      gossip.setPeers([victim, friend, evil].map(({ record }) => record));
      gossip.joinNetwork(NET);
    }
    await goesOn();
  });
  after(async () => {
    for (const gossip of nodes.values()) await gossip.stop();
    for (const { sockets } of [evil, stranger]) await sockets.close();
  });

  /** What an honest node writes still comes to the other one. */
  const goesOn = async () => {
    const value = `${count++}`;
    nodes.get('b')?.put(NET, 'endpoints', 'e1', Buffer.from(value));
    await eventually(() => {
      const rows = nodes.get('a')?.rows(NET, 'endpoints') ?? [];
      assert.deepEqual(
        rows.map((row) => [row.key, Buffer.from(row.value).toString()]),
        [['e1', value]],
      );
    }, PATIENCE_MS);
  };

  /** Sends damaged copies of `valid`; what is left of it afterwards is nothing but a line a minute. */
  const survives = async (
    valid: readonly Buffer[],
    send: (batch: readonly Buffer[]) => Promise<void>,
  ) => {
    const message = fc
      .tuple(
        fc.constantFrom(...valid),
        fc.oneof(
          damaged(),
          fc.constant((whole: Buffer) => whole),
        ),
      )
      .map(([whole, edit]) => edit(whole));
    const run = async (from: number, times: number) => {
      for (let seed = from; seed < from + times; seed++) {
        await send(fc.sample(message, { seed, numRuns: AT_ONCE }));
        if (seed % 20 === 0) await goesOn();
      }
      await goesOn();
    };
    // Each side keeps the newest connection of each purpose.
    const limit = openSockets() + 4;
    const settled = () =>
      eventually(() => {
        const left = openSockets();
        assert.ok(left <= limit, `${left} sockets are open instead of ${limit}`);
      }, PATIENCE_MS);
    await run(0, 10);
    await settled();
    const [memory, told, start] = [memoryInUse(), lines.length, performance.now()];
    await run(10, MESSAGES / AT_ONCE);
    await settled();
    const growth = memoryInUse() - memory;
    assert.ok(growth < GROWTH_MAX, `${growth} bytes more`);
    const minutes = Math.ceil((performance.now() - start) / 60_000);
    const more = lines.slice(told);
    assert.ok(more.length <= 2 * minutes, `${more.length} lines in ${minutes} minutes`);
  };

  test('from a stranger: noise, half of a handshake, silence', async () => {
    const hello = await firstBytesOf(stranger);
    await survives([hello], async (batch) => {
      await assert.rejects(stranger.sockets.dial(victim, 'swarm-requests/1', open));
      const sent = batch.map(async (message) => {
        const socket = connectTo(victim.addr);
        await once(socket, 'connect');
        await new Promise((resolve) => socket.write(message, resolve));
        return socket;
      });
      const [silent, ...others] = await Promise.all(sent);
      for (const socket of others) socket.destroy();
      silent?.resume();
    });
    assert.equal(lines.filter(({ address }) => address).length, 1, 'one line for the stranger');
  });

  for (const purpose of ['swarm-requests/1', 'swarm-pubsub/1'] as const) {
    test(`from a member: damaged messages by ${purpose}`, async () => {
      const valid = await eventually(() => {
        const heard = evil.heard.get(purpose) ?? [];
        assert.ok(heard.length >= 3, `${heard.length} messages`);
        return heard;
      }, PATIENCE_MS);
      let made = 0;
      await survives(valid, async (batch) => {
        const socket = await evil.sockets.dial(victim, purpose, open);
        socket.resume();
        for (const message of batch) socket.write(message);
        // Every other connection stays open: who makes another one has no use for it.
        if (made++ % 2 === 0) socket.destroySoon();
      });
    });
  }
});

function connectTo(addr: string): Socket {
  const [host, port] = addr.split(':');
  const socket = connect({ host, port: Number(port) });
  socket.on('error', () => {});
  return socket;
}

/** What a member says first of all. */
async function firstBytesOf(member: Hostile): Promise<Buffer> {
  const server = createServer();
  server.listen(0, LOOPBACK);
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const ended = new AbortController();
  const dialled = member.sockets.dial(
    { peerId: '', addr: `${LOOPBACK}:${port}` },
    'swarm-requests/1',
    ended.signal,
  );
  const [socket] = (await once(server, 'connection')) as [Socket];
  const [hello] = (await once(socket, 'data')) as [Buffer];
  ended.abort();
  await assert.rejects(dialled);
  socket.destroy();
  server.close();
  return hello;
}

function openSockets(): number {
  return process.getActiveResourcesInfo().filter((kind) => /TCPSocket/.test(kind)).length;
}
