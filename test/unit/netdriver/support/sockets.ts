import assert from 'node:assert/strict';
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { createServer, type Server, Socket } from 'node:net';
import packet from 'dns-packet';
import type { Kernel, Netns } from '../../../../netdriver/kernel/types.ts';
import { firstMessage, withLength } from '../../../../netdriver/resolver/forwarder.ts';
import { eventually } from '../../../support/eventually.ts';

/** For what must answer; the machine may be busy. */
const TIMEOUT_MS = 10_000;
/** For what is asked again: a connection that meets a change of the rules may lead nowhere. */
export const IMPATIENCE_MS = 1_000;
/** Long enough for an answer on one machine, where silence is what a test expects. */
export const SILENCE_MS = 300;

/** Every address of the same family. */
function anywhereLike(address: string): string {
  return address.includes(':') ? '::' : '0.0.0.0';
}

function udpOf(address: string): 'udp4' | 'udp6' {
  return address.includes(':') ? 'udp6' : 'udp4';
}

/** A TCP server in a namespace that answers each connection with `name` and the client's address. */
export async function greet(
  kernel: Kernel,
  netns: Netns,
  port: number,
  name: string,
  address = '0.0.0.0',
): Promise<Server> {
  const { fd } = kernel.openSocket(netns, { protocol: 'tcp', address, port });
  const server = createServer((socket) => {
    // Its namespace may go before the client has said goodbye.
    socket.unref();
    socket.on('error', () => {});
    socket.end(`${name} ${plain(socket.remoteAddress)}`);
  });
  server.unref();
  await new Promise<void>((resolve) => server.listen({ fd }, resolve));
  return server;
}

/** Connects from a namespace, says `request` and reads until the end. */
export function ask(
  kernel: Kernel,
  netns: Netns,
  address: string,
  port: number,
  timeoutMs = TIMEOUT_MS,
  request = '',
): Promise<string> {
  const source = anywhereLike(address);
  const { fd } = kernel.openSocket(netns, { protocol: 'tcp', address: source, port: 0 });
  return new Promise((resolve, reject) => {
    const socket = new Socket({ fd, readable: true, writable: true });
    let text = '';
    const timer = setTimeout(() => {
      socket.destroy();
      reject(new Error(`${address}:${port} did not answer`));
    }, timeoutMs);
    const done = (finish: () => void) => () => {
      clearTimeout(timer);
      finish();
    };
    socket.setEncoding('utf8');
    socket.on('data', (data) => {
      text += data;
    });
    socket.on('error', (error) => done(() => reject(error))());
    socket.on(
      'close',
      done(() => resolve(text)),
    );
    socket.connect(port, address, () => socket.write(request));
  });
}

/** A TCP server that counts what it gets, says how much after the client ended, and `size` more. */
export async function swallow(
  kernel: Kernel,
  netns: Netns,
  port: number,
  size: number,
  address = '0.0.0.0',
): Promise<Server> {
  const { fd } = kernel.openSocket(netns, { protocol: 'tcp', address, port });
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let received = 0;
    socket.unref();
    socket.on('data', (data) => {
      received += data.length;
    });
    socket.on('end', () => socket.end(Buffer.alloc(size, `${received} `)));
    socket.on('error', () => {});
  });
  server.unref();
  await new Promise<void>((resolve) => server.listen({ fd }, resolve));
  return server;
}

/** Sends `size` bytes and reads until the end. */
export function pour(
  kernel: Kernel,
  netns: Netns,
  address: string,
  port: number,
  size: number,
  sourcePort = 0,
): Promise<string> {
  const source = { address: anywhereLike(address), port: sourcePort };
  const { fd } = kernel.openSocket(netns, { protocol: 'tcp', ...source });
  return new Promise((resolve, reject) => {
    const socket = new Socket({ fd, readable: true, writable: true });
    let text = '';
    socket.setTimeout(TIMEOUT_MS, () => {
      socket.destroy(new Error(`${address}:${port} got stuck`));
    });
    socket.setEncoding('utf8').on('data', (data) => {
      text += data;
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(text));
    socket.connect(port, address, () => socket.end(Buffer.alloc(size)));
  });
}

/** A UDP server that answers each datagram with `name` and the client's address. */
export async function greetUdp(
  kernel: Kernel,
  netns: Netns,
  port: number,
  name: string,
  address = '0.0.0.0',
): Promise<{ close(): void }> {
  const { fd } = kernel.openSocket(netns, { protocol: 'udp', address, port });
  const socket = createSocket(udpOf(address));
  socket.on('message', (_, from) =>
    socket.send(`${name} ${plain(from.address)}`, from.port, from.address),
  );
  await new Promise<void>((resolve) => socket.bind({ fd }, resolve));
  socket.unref();
  return socket;
}

/** As most clients do, takes an answer from the address that it asked alone. */
export function askUdp(
  kernel: Kernel,
  netns: Netns,
  address: string,
  port: number,
  request: Buffer = Buffer.from('?'),
  source = anywhereLike(address),
  timeoutMs = TIMEOUT_MS,
): Promise<Buffer> {
  const { fd } = kernel.openSocket(netns, { protocol: 'udp', address: source, port: 0 });
  return new Promise((resolve, reject) => {
    const socket = createSocket(udpOf(address));
    const finish = (error: Error | undefined, data?: Buffer) => {
      clearTimeout(timer);
      socket.close();
      if (data) resolve(data);
      else reject(error);
    };
    const timer = setTimeout(() => finish(new Error(`${address}:${port} is silent`)), timeoutMs);
    socket.on('message', (data) => finish(undefined, data));
    socket.on('error', (error) => finish(error));
    socket.bind({ fd }, () => socket.connect(port, address, () => socket.send(request)));
  });
}

/** Asks several addresses at once from one socket; resolves with who answered, as often as it was asked. */
export function askManyUdp(
  kernel: Kernel,
  netns: Netns,
  addresses: readonly string[],
  port: number,
): Promise<string[]> {
  const source = anywhereLike(addresses[0] ?? '');
  const { fd } = kernel.openSocket(netns, { protocol: 'udp', address: source, port: 0 });
  return new Promise((resolve, reject) => {
    const socket = createSocket(udpOf(source));
    const answered: string[] = [];
    const timer = setTimeout(() => {
      socket.close();
      reject(new Error(`only ${answered} answered`));
    }, TIMEOUT_MS);
    socket.on('message', (_, { address }) => {
      answered.push(address);
      if (answered.length < addresses.length) return;
      clearTimeout(timer);
      socket.close();
      resolve(answered.sort());
    });
    socket.bind({ fd }, () => {
      for (const address of addresses) socket.send('?', port, address);
    });
  });
}

/**
 * A client that sends a datagram every few milliseconds, always from one socket: for the kernel that is
 * one flow, which lives for as long as it goes on.
 */
export class SteadyClient {
  readonly #socket: UdpSocket;
  readonly #timer: NodeJS.Timeout;
  #last = '';

  constructor(
    kernel: Kernel,
    netns: Netns,
    address: string,
    port: number,
    request: Buffer = Buffer.from('?'),
  ) {
    const source = anywhereLike(address);
    const { fd } = kernel.openSocket(netns, { protocol: 'udp', address: source, port: 0 });
    this.#socket = createSocket(udpOf(address));
    this.#socket.on('message', (data) => {
      this.#last = data.toString('latin1');
    });
    this.#socket.on('error', (error) => {
      this.#last = (error as NodeJS.ErrnoException).code ?? '';
    });
    const connected = new Promise<void>((resolve) => {
      this.#socket.bind({ fd }, () => this.#socket.connect(port, address, resolve));
    });
    this.#timer = setInterval(() => connected.then(() => this.#socket.send(request)), 10);
  }

  /** Resolves when an answer, or the code of a refusal, matches that comes from now on. */
  async hears(wanted: RegExp): Promise<void> {
    this.#last = '';
    await eventually(() => assert.match(this.#last, wanted));
  }

  close(): void {
    clearInterval(this.#timer);
    this.#socket.close();
  }
}

interface Place {
  readonly kernel: Kernel;
  readonly netns: Netns;
}

/**
 * Sends a datagram every few milliseconds until `work` is done, to a place that has `address` and sends them
 * back; fails when one is lost. Resolves with how many there were.
 */
export async function underLoad(
  from: Place,
  to: Place & { readonly address: string },
  work: () => Promise<void>,
): Promise<number> {
  const [client, server] = [await udpSocket(from, to.address), await udpSocket(to, to.address)];
  const { port } = server.address();
  const missing = new Set<string>();
  let sent = 0;
  server.on('message', (data, { port, address }) => server.send(data, port, address));
  client.on('message', (data) => missing.delete(data.toString()));
  const load = setInterval(() => {
    sent += 1;
    missing.add(`${sent}`);
    client.send(`${sent}`, port, to.address);
  }, 10);
  try {
    await work();
    clearInterval(load);
    await eventually(() => assert.deepEqual([...missing], []));
    return sent;
  } finally {
    clearInterval(load);
    client.close();
    server.close();
  }
}

/** Bound to all addresses of the family of `address`. */
export async function udpSocket(
  { kernel, netns }: Place,
  address: string,
  port = 0,
): Promise<UdpSocket> {
  const anywhere = { address: anywhereLike(address), port };
  const { fd } = kernel.openSocket(netns, { protocol: 'udp', ...anywhere });
  const socket = createSocket(udpOf(address));
  await new Promise<void>((resolve) => socket.bind({ fd }, resolve));
  return socket;
}

export function questionOf(name: string, type: 'A' | 'AAAA' | 'PTR' | 'SRV' = 'A'): Buffer {
  return packet.encode({
    type: 'query',
    id: 4711,
    flags: packet.RECURSION_DESIRED,
    questions: [{ name, type, class: 'IN' }],
  });
}

/** Asks the container's own resolver, as its programs do. */
export async function lookUp(
  kernel: Kernel,
  netns: Netns,
  name: string,
  type: 'A' | 'AAAA' | 'PTR' | 'SRV' = 'A',
  timeoutMs = TIMEOUT_MS,
): Promise<{ rcode: string; data: unknown[] }> {
  const question = questionOf(name, type);
  const reply = packet.decode(
    await askUdp(kernel, netns, '127.0.0.11', 53, question, undefined, timeoutMs),
  );
  const { rcode } = reply as unknown as { rcode: string };
  const data = (reply.answers ?? []).map((answer) => ('data' in answer ? answer.data : ''));
  return { rcode, data };
}

/** The same over TCP. */
export async function lookUpTcp(kernel: Kernel, netns: Netns, name: string): Promise<unknown[]> {
  const { fd } = kernel.openSocket(netns, { protocol: 'tcp', address: '0.0.0.0', port: 0 });
  const questions = [{ name, type: 'A', class: 'IN' }] as const;
  const request = packet.encode({ type: 'query', id: 4711, questions: [...questions] });
  return new Promise((resolve, reject) => {
    const socket = new Socket({ fd, readable: true, writable: true });
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy(new Error('the resolver is silent')));
    socket.on('error', reject);
    socket.on('data', (data) => {
      const message = firstMessage(data);
      if (!message) return;
      socket.destroy();
      const answers = packet.decode(message).answers ?? [];
      resolve(answers.map((answer) => ('data' in answer ? answer.data : '')));
    });
    socket.connect(53, '127.0.0.11', () => socket.write(withLength(request)));
  });
}

/** A name server that gives one answer to every question. */
export async function serveName(
  kernel: Kernel,
  netns: Netns,
  name: string,
  address: string,
): Promise<{ close(): void }> {
  const { fd } = kernel.openSocket(netns, { protocol: 'udp', address: '0.0.0.0', port: 53 });
  const socket = createSocket('udp4');
  socket.on('message', (data, from) => {
    const { id, questions } = packet.decode(data);
    const answers = [{ type: 'A', name, ttl: 1, data: address }] as const;
    const reply = packet.encode({ type: 'response', id, questions, answers: [...answers] });
    socket.send(reply, from.port, from.address);
  });
  await new Promise<void>((resolve) => socket.bind({ fd }, resolve));
  socket.unref();
  return socket;
}

/** A server of both families sees clients of IPv4 behind a prefix. */
function plain(address = ''): string {
  return address.replace(/^::ffff:/, '');
}
