// Usage: dns-probe.ts upstream | dns-probe.ts TYPE:NAME[:udp]...
// As the upstream server, answers outside.test slowly, and ignores the first query for stalled.test.
// As a client, repeats its queries over UDP and TCP without retries.
// Each line on stdin is a command, `pause` or `report`, whose result is a line of JSON.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import packet, { type Packet, type RecordType } from 'dns-packet';

const RESOLVER = '127.0.0.11';
const TIMEOUT_MS = 20_000;
const INTERVAL_MS = 50;
/** Keeps a forwarded query in flight during most handovers. */
const UPSTREAM_DELAY_MS = 200;

async function reply({ id, questions = [] }: Packet): Promise<Packet> {
  await delay(UPSTREAM_DELAY_MS);
  const name = questions[0]?.name;
  const answers = name === 'outside.test' ? [{ type: 'A', name, data: '192.0.2.7' } as const] : [];
  return { type: 'response', id, questions, answers, flags: answers.length > 0 ? 0 : 3 };
}

async function serve(): Promise<void> {
  let hasStalled = false;
  const udp = createSocket('udp4', async (data, { address, port }) => {
    if (data.includes('stalled') && !hasStalled) {
      hasStalled = true;
      process.stdout.write('stalled\n');
      return;
    }
    udp.send(packet.encode(await reply(packet.decode(data))), port, address);
  }).bind(53, '127.0.0.1');
  const tcp = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', async (data) =>
      socket.end(packet.streamEncode(await reply(packet.streamDecode(data)))),
    );
  }).listen(53, '127.0.0.1');
  await Promise.all([once(udp, 'listening'), once(tcp, 'listening')]);
}

type Transport = (query: Packet, signal: AbortSignal) => Promise<Packet & { rcode?: string }>;

const transports: Record<string, Transport> = {
  async udp(query, signal) {
    const socket = createSocket('udp4');
    socket.connect(53, RESOLVER, () => socket.send(packet.encode(query)));
    const [data] = await once(socket, 'message', { signal }).finally(() => socket.close());
    return packet.decode(data);
  },
  async tcp(query, signal) {
    const socket = connect(53, RESOLVER, () => socket.write(packet.streamEncode(query)));
    const [data] = await once(socket, 'data', { signal }).finally(() => socket.destroy());
    return packet.streamDecode(data);
  },
};

const questions = process.argv.slice(2);
const outcomes = new Set<string>();

async function ask(question: string, transport: Transport): Promise<void> {
  const [type, name] = question.split(':') as [RecordType, string];
  const query: Packet = { type: 'query', id: 1, questions: [{ type, name }] };
  const outcome = await transport(query, AbortSignal.timeout(TIMEOUT_MS)).then(
    ({ answers = [], rcode }) =>
      answers
        .map((one) => 'data' in one && one.data)
        .sort()
        .join() || rcode,
    (error) => `${transport.name} ${error.code}`,
  );
  outcomes.add(`${type}:${name} ${outcome}`);
}

/** Returns a function that stops the queries, after at least one of each. */
function startAsking(): () => Promise<unknown> {
  let isRunning = true;
  const repeat = async (question: string, transport: Transport) => {
    while (isRunning) await Promise.all([ask(question, transport), delay(INTERVAL_MS)]);
  };
  const loops = questions.flatMap((one) =>
    Object.values(transports)
      .filter((by) => by.name === 'udp' || !one.endsWith(':udp'))
      .map((by) => repeat(one, by)),
  );
  return () => {
    isRunning = false;
    return Promise.all(loops);
  };
}

if (questions[0] === 'upstream') await serve();
let stop: () => Promise<unknown> = async () => {};
for await (const command of createInterface({ input: process.stdin })) {
  await stop();
  if (command === 'report') {
    await startAsking()();
    stop = startAsking();
  }
  process.stdout.write(`${JSON.stringify([...outcomes].sort())}\n`);
  if (command === 'report') outcomes.clear();
}
process.exit(0);
