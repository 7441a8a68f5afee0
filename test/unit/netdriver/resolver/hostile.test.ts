import assert from 'node:assert/strict';
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { after, before, describe, test } from 'node:test';
import packet from 'dns-packet';
import { systemRandom } from '../../../../common/base/random.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { ipBytes } from '../../../../netdriver/kernel/netlink/message.ts';
import { openSocket } from '../../../../netdriver/kernel/sockets/sockets.ts';
import { syscall } from '../../../../netdriver/kernel/syscalls.ts';
import { Forwarder, firstMessage, withLength } from '../../../../netdriver/resolver/forwarder.ts';
import { buildNameTable } from '../../../../netdriver/resolver/name-table.ts';
import { RESOLVER_ADDRESS } from '../../../../netdriver/resolver/resolv-conf.ts';
import { Resolver } from '../../../../netdriver/resolver/resolver.ts';
import { eventually } from '../../../support/eventually.ts';
import fc from '../../../support/fast-check.ts';
import { LOOPBACK } from '../../../support/loopback.ts';
import { memoryInUse } from '../../../support/memory.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { damaged } from '../support/damaged.ts';

/** How many damaged messages a container sends by each protocol, and a name server answers with. */
const MESSAGES = Number(process.env['DNS_MESSAGES'] ?? 10_000);
const AT_ONCE = 100;
/** Bytes that what is left of so many messages would exceed. */
const GROWTH_MAX = 4 * 1024 * 1024;

type DnsTypes = 'A' | 'TXT' | 'PTR' | 'SRV' | 'AAAA';
const questionFor = (name: string, type: DnsTypes = 'A', id = 7) =>
  packet.encode({
    type: 'query',
    id,
    flags: packet.RECURSION_DESIRED,
    questions: [{ type, name, class: 'IN' }],
    additionals: [
      { type: 'OPT', name: '.', udpPayloadSize: 1232, flags: 0, options: [] },
    ] as unknown as packet.Answer[],
  });

const VALID = [
  questionFor('web'),
  questionFor('web', 'TXT'),
  questionFor('_80._tcp.web', 'SRV'),
  questionFor('3.1.0.10.in-addr.arpa', 'PTR'),
  questionFor('outside.test'),
];

/** Answers that are damaged by `edits`, which come again and again. */
class HostileServer {
  readonly udp = createSocket('udp4');
  readonly tcp = createServer();
  answered = 0;
  edits: readonly ((message: Buffer) => Buffer)[] = [];

  async start(): Promise<void> {
    this.udp.on('message', (data, { address, port }) =>
      this.udp.send(this.#answer(data), port, address, () => {}),
    );
    this.tcp.on('connection', (socket) => {
      socket.on('error', () => {});
      socket.on('data', (data) => {
        const query = firstMessage(data);
        if (query) socket.write(withLength(this.#answer(query)));
      });
    });
    this.udp.bind(0, LOOPBACK);
    await once(this.udp, 'listening');
    this.tcp.listen(this.udp.address().port, LOOPBACK);
    await once(this.tcp, 'listening');
  }

  #answer(query: Buffer): Buffer {
    const { id, questions } = packet.decode(query);
    const name = questions?.[0]?.name ?? '';
    const answers = [{ type: 'A', name, ttl: 1, data: '192.0.2.7' }] as const;
    const whole = packet.encode({ type: 'response', id, questions, answers: [...answers] });
    return this.edits[this.answered++ % this.edits.length]?.(whole) ?? whole;
  }
}

describe('hostile containers and name servers', () => {
  const clock = new VirtualClock();
  const lines: Record<string, unknown>[] = [];
  const logger = { warn: (line: Record<string, unknown>) => lines.push(line) } as unknown as Logger;
  // The sockets of this process's own namespace, which needs no privileges.
  const kernel = {
    openSocket: (_: string, init: Parameters<typeof openSocket>[0]) => openSocket(init),
  } as unknown as ConstructorParameters<typeof Forwarder>[0]['kernel'];
  const components = { kernel, clock, random: systemRandom, logger };
  const forwarder = new Forwarder(components);
  const server = new HostileServer();
  const table = buildNameTable('back', [{ ip: '10.0.1.3', names: ['web'] }]);
  const resolverOf = (containerId: string) => {
    const upstreams = () => [{ address: LOOPBACK, netns: '', port: server.udp.address().port }];
    const view = { tables: () => [table], upstreams, keepSingleLabels: false };
    return new Resolver({ ...components, forwarder }, { containerId, netns: '', view });
  };
  const [evil, good] = [resolverOf('evil'), resolverOf('good')];
  let ports: { udpPort: number; tcpPort: number };
  let goodPort: number;
  let client: UdpSocket;

  before(async () => {
    await server.start();
    ports = await evil.start();
    goodPort = (await good.start()).udpPort;
    client = createSocket('udp4').bind(0, RESOLVER_ADDRESS);
    await once(client, 'listening');
  });
  after(() => {
    for (const one of [evil, good]) one.stop();
    client.close();
    server.udp.close();
    server.tcp.close();
  });

  /** A neighbour and the container itself are answered all the while. */
  const bothAnswer = async () => {
    for (const port of [goodPort, ports.udpPort]) {
      const id = 1 + Math.floor(systemRandom.float() * 60_000);
      const heard = new Promise<Buffer>((resolve) => {
        client.on('message', function listen(data, from) {
          if (from.port !== port || data.readUInt16BE(0) !== id) return;
          client.off('message', listen);
          resolve(data);
        });
      });
      client.send(questionFor('web', 'A', id), port, RESOLVER_ADDRESS);
      const [answer] = packet.decode(await heard).answers ?? [];
      assert.ok(answer?.type === 'A' && answer.data === '10.0.1.3');
    }
  };

  const survives = async (seed: number, send: (batch: readonly Buffer[]) => Promise<void>) => {
    const count = { minLength: AT_ONCE, maxLength: AT_ONCE };
    const messages = fc.array(fc.tuple(fc.constantFrom(...VALID), damaged()), count);
    const run = fc.asyncProperty(messages, async (batch) => {
      server.edits = batch.map(([, edit]) => edit);
      await send(batch.map(([message, edit]) => edit(message)));
      await bothAnswer();
      // Questions that the name server did not answer well have come to their end.
      await clock.advance(5_000);
    });
    await fc.assert(run, { seed, numRuns: 3, endOnFailure: true });
    lines.length = 0;
    await clock.advance(60_000);
    const [before, sockets] = [memoryInUse(), openSockets()];
    const [start, told] = [clock.now(), lines.length];
    await fc.assert(run, { seed: seed + 1, numRuns: MESSAGES / AT_ONCE, endOnFailure: true });
    assert.ok(memoryInUse() - before < GROWTH_MAX);
    await eventually(() => assert.equal(openSockets(), sockets));
    const minutes = Math.ceil((clock.now() - start) / 60_000);
    const sources = new Set(lines.map(({ containerId, server: name }) => containerId ?? name));
    assert.deepEqual([...sources].sort(), [LOOPBACK, 'evil'].sort());
    assert.ok(lines.length - told <= 2 * minutes, `${lines.length} lines in ${minutes} minutes`);
  };

  test('malformed UDP queries and responses', () =>
    survives(1, async (batch) => {
      const sender = createSocket('udp4');
      const sent = batch.map(
        (message) =>
          new Promise((resolve) =>
            sender.send(message, ports.udpPort, RESOLVER_ADDRESS, () => resolve(undefined)),
          ),
      );
      await Promise.all(sent);
      sender.close();
    }));

  test('damaged questions by TCP, and damaged answers', () =>
    survives(2, async (batch) => {
      const socket = connect(ports.tcpPort, RESOLVER_ADDRESS);
      socket.on('error', () => {});
      socket.resume();
      for (const message of batch) socket.write(withLength(message));
      socket.end();
      await eventually(async () => {
        await clock.advance(5_000);
        assert.ok(socket.destroyed);
      });
    }));

  test('a question from port 0 gets no answer', {
    skip: process.getuid?.() === 0 ? false : 'raw packets take root',
  }, async () => {
    await clock.advance(60_000);
    lines.length = 0;
    const [AF_INET, SOCK_RAW, IPPROTO_UDP] = [2, 3, 17];
    const fd = syscall('socket', AF_INET, SOCK_RAW, IPPROTO_UDP);
    const question = questionFor('web');
    const header = Buffer.alloc(8);
    header.writeUInt16BE(ports.udpPort, 2);
    header.writeUInt16BE(header.length + question.length, 4);
    const datagram = Buffer.concat([header, question]);
    const address = Buffer.concat([
      Buffer.from([AF_INET, 0, 0, 0]),
      ipBytes(RESOLVER_ADDRESS),
      Buffer.alloc(8),
    ]);
    syscall('sendto', fd, datagram, datagram.length, 0, address, address.length);
    await eventually(() => assert.equal(lines[0]?.['reason'], 'query from source port 0'));
    await bothAnswer();
  });
});

function openSockets(): number {
  return process.getActiveResourcesInfo().filter((kind) => /UDP|TCPSocket/.test(kind)).length;
}
