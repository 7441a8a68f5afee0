import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { onAbort } from '../../../../common/async/abort.ts';
import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';
import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { nextTurn } from '../../../../common/async/yield-turn.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import type {
  CollectorSettings,
  HostAddress,
  TlsSettings,
} from '../../../../common/docker/logs/collector-options.ts';
import { trustedRoots } from '../../../runtime/image/registry/system-ca.ts';
import { UnixDatagramSocket } from '../../../runtime/io/unix-datagram.ts';
import { acknowledgements } from './fluentd.ts';

const CONNECT_TIMEOUT_MS = 10_000;
const ACK_TIMEOUT_MS = 60_000;
const KEEPALIVE_MS = 15_000;
/** How long a new UDP socket waits for an ICMP error before its first datagrams count as sent. */
const ICMP_WAIT_MS = 100;
const QUEUE_FULL_RETRY: BackoffPolicy = { initialMs: 1, maxMs: 250 };
const PEM_BYTES_MAX = 1024 * 1024;

/** Resolves when the kernel has the packets, or the collector has acknowledged them. */
export type Send = (packets: readonly Buffer[]) => Promise<void>;

/** The largest packet that a transport carries. That of Unix datagrams is Linux's default. */
export function packetBytesMax({ address: { transport } }: CollectorSettings): number {
  if (transport === 'udp') return 65_507;
  return transport === 'unixgram' ? 200 * 1024 : Number.POSITIVE_INFINITY;
}

/** Connects to a collector. `closed` ends the connection, also after a failure to connect. */
export async function connectCollector(
  clock: Clock,
  settings: CollectorSettings,
  closed: AbortSignal,
): Promise<Send> {
  const connecting = open(clock, settings, closed);
  connecting.catch(() => {});
  if (await endsWithin(clock, CONNECT_TIMEOUT_MS, connecting, closed)) return connecting;
  throw new Error(`no connection within ${CONNECT_TIMEOUT_MS / 1000} s`);
}

async function open(clock: Clock, settings: CollectorSettings, closed: AbortSignal): Promise<Send> {
  const { address, driver } = settings;
  const stream = (socket: Socket, event = 'connect') =>
    streamSender(socket, { clock, settings, closed, event });
  if (!('path' in address)) {
    if (address.transport === 'udp') return udpSender(clock, address, closed);
    if (address.transport === 'tcp') return stream(connect(address.port, address.host));
    return stream(await tlsSocket(address, settings.tls ?? {}), 'secureConnect');
  }
  // connect(2) resolves the path on the main thread, so a hung mount must stop this call first.
  await stat(address.path);
  closed.throwIfAborted();
  if (driver !== 'fluentd') {
    try {
      return unixDatagramSender(clock, address.path, closed);
    } catch (error) {
      // Syslog daemons listen on either type of socket.
      if (driver !== 'syslog' || errorCode(error) !== 'EPROTOTYPE') throw error;
    }
  }
  return stream(connect(address.path));
}

async function streamSender(
  socket: Socket,
  init: { clock: Clock; settings: CollectorSettings; closed: AbortSignal; event: string },
): Promise<Send> {
  const { clock, settings, closed, event } = init;
  let failure: Error | undefined;
  socket.on('error', (error) => {
    failure = error;
  });
  onAbort(closed, () => socket.destroy());
  await once(socket, event, { signal: closed });
  socket.setKeepAlive(true, KEEPALIVE_MS);
  const wantsAck = settings.driver === 'fluentd' && settings.requestAck;
  const acknowledged = wantsAck ? acknowledgements(socket) : undefined;
  // Reading reveals a close by the collector before the next write is lost to it.
  if (!acknowledged) socket.resume();
  return async (packets) => {
    if (!socket.writable) throw failure ?? new Error('the collector closed the connection');
    await new Promise<void>((resolve, reject) => {
      socket.write(Buffer.concat(packets), (error) => {
        // Node reports a write that `destroy` cancelled as a success.
        if (error || socket.destroyed) reject(error ?? failure ?? new Error('connection closed'));
        else resolve();
      });
    });
    if (!acknowledged) return;
    if (await endsWithin(clock, ACK_TIMEOUT_MS, acknowledged(packets.length), closed)) return;
    throw new Error(`no acknowledgement within ${ACK_TIMEOUT_MS / 1000} s`);
  };
}

async function tlsSocket({ host, port }: HostAddress, tls: TlsSettings): Promise<Socket> {
  const [ca, cert, key] = await Promise.all([tls.caFile, tls.certFile, tls.keyFile].map(readPem));
  const name = isIP(host) ? {} : { servername: host };
  const secureContext = ca
    ? createSecureContext({ ca, cert, key })
    : await systemContext(cert, key);
  return connectTls({ host, port, secureContext, rejectUnauthorized: !tls.skipVerify, ...name });
}

/** Parsing the system's CAs takes tens of milliseconds, too long for every retry. */
let cached: { inputs: unknown[]; context: SecureContext } | undefined;

async function systemContext(cert?: Buffer, key?: Buffer): Promise<SecureContext> {
  const roots = await trustedRoots(process.env);
  const inputs = [roots, cert, key];
  if (!cached || !isDeepStrictEqual(cached.inputs, inputs)) {
    cached = { inputs, context: createSecureContext({ ca: [...roots], cert, key }) };
  }
  return cached.context;
}

async function readPem(path: string | undefined): Promise<Buffer | undefined> {
  if (path === undefined) return undefined;
  const file = await stat(path);
  if (file.isFile() && file.size > 0 && file.size <= PEM_BYTES_MAX) return readFile(path);
  throw new Error(`${path} is not a PEM file of at most 1 MiB`);
}

async function udpSender(clock: Clock, to: HostAddress, closed: AbortSignal): Promise<Send> {
  // IPv4 first, as in Docker: UDP cannot tell which address of `localhost` has a listener.
  const { address, family } = await lookup(to.host, { verbatim: false });
  closed.throwIfAborted();
  const socket = createSocket({ type: family === 6 ? 'udp6' : 'udp4', signal: closed });
  let failure: Error | undefined;
  const note = (error: Error | null) => {
    failure ??= error ?? undefined;
  };
  socket.on('error', note);
  socket.connect(to.port, address);
  await once(socket, 'connect', { signal: closed });
  let isNew = true;
  return async (packets) => {
    for (const packet of packets) {
      if (failure) throw failure;
      note(await new Promise<Error | null>((resolve) => socket.send(packet, resolve)));
    }
    // The second turn follows a poll of the socket, which reports "port unreachable".
    await (isNew ? sleep(clock, ICMP_WAIT_MS, closed) : nextTurn().then(() => nextTurn()));
    isNew = false;
    if (failure) throw failure;
  };
}

function unixDatagramSender(clock: Clock, path: string, closed: AbortSignal): Send {
  const socket = new UnixDatagramSocket(path);
  onAbort(closed, () => socket.close());
  return async (packets) => {
    for (const packet of packets) {
      for (let attempt = 1; !socket.send(packet); attempt++) {
        await sleep(clock, backoffMs(QUEUE_FULL_RETRY, attempt), closed);
      }
    }
  };
}
