// The leader's requests to routed tasks. They leave from where the proxy's do, and so count as no direct traffic.

import { once } from 'node:events';
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import type { ProbeFailure, ProbeRequest, ProbeResponse } from '../../manager/index.ts';

/** Allows for one lost SYN. */
const CONNECT_TIMEOUT_MS = 2_000;
/** As much as HAProxy accepts. */
const HEADER_BYTES_MAX = 32 * 1024;
const LATE = new Error('timeout');

interface Components {
  readonly clock: Clock;
  /** Returns the descriptor of an unconnected TCP socket. */
  readonly openSocket: () => number;
}

/** See `SendProbe`. It reads no body. */
export async function sendProbe(
  { clock, openSocket }: Components,
  request: ProbeRequest,
  signal: AbortSignal,
): Promise<ProbeResponse | ProbeFailure> {
  let socket: Socket | undefined;
  let isConnected = false;
  const limit = (ms: number) => ({ ms, late: () => LATE, signal });
  try {
    const opened = new Socket({ fd: openSocket(), readable: true, writable: true });
    socket = opened.on('error', () => {}).connect(request.port, request.address);
    await within(clock, limit(CONNECT_TIMEOUT_MS), () => once(opened, 'connect'));
    isConnected = true;
    return await within(clock, limit(ROUTE_LIMITS.probeTimeout.max * 1_000), () =>
      exchange(opened, request),
    );
  } catch (error) {
    signal.throwIfAborted();
    if (isConnected) return error === LATE ? 'timeout' : 'invalid';
    return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? 'refused' : 'unreachable';
  } finally {
    socket?.destroy();
  }
}

/** Like the proxy, it does not verify a task's certificate: tasks sign their own. */
async function exchange(socket: Socket, request: ProbeRequest): Promise<ProbeResponse> {
  const { protocol, headers } = request;
  if (protocol !== 'https') return (protocol === 'h2c' ? overHttp2 : overHttp1)(socket, request);
  const secure = connectTls({
    socket,
    servername: headers['host'] ?? '',
    ALPNProtocols: ['h2', 'http/1.1'],
    rejectUnauthorized: false,
  });
  await once(
    secure.on('error', () => {}),
    'secureConnect',
  );
  return (secure.alpnProtocol === 'h2' ? overHttp2 : overHttp1)(secure, request);
}

function overHttp1(socket: Socket, { path, headers }: ProbeRequest): Promise<ProbeResponse> {
  return new Promise((resolve, reject) => {
    const options = { path, headers, maxHeaderSize: HEADER_BYTES_MAX, insecureHTTPParser: true };
    httpRequest({ ...options, createConnection: () => socket }, (response) => {
      response.on('error', () => {});
      resolve(responseOf(response.statusCode ?? 0, response.headers));
    })
      .on('error', reject)
      .end();
  });
}

function overHttp2(
  socket: Socket,
  { protocol, path, headers }: ProbeRequest,
): Promise<ProbeResponse> {
  const { host, ...others } = headers;
  return new Promise((resolve, reject) => {
    const closed = () => reject(new Error('closed without a response'));
    const session = connect(`${protocol === 'https' ? protocol : 'http'}://${host}`, {
      createConnection: () => socket,
    });
    session.on('error', reject).on('close', closed);
    const stream = session.request({ ':path': path, ...others }).on('error', reject);
    stream.on('close', closed).on('response', (head) => {
      const response = responseOf(Number(head[':status']), head);
      if (!head['content-type']?.startsWith('application/grpc') || head['grpc-status'])
        return resolve(response);
      stream.on('trailers', (trailers) => resolve({ ...response, ...grpcStatusOf(trailers) }));
      stream.on('end', () => resolve(response)).resume();
    });
  });
}

function responseOf(status: number, headers: IncomingHttpHeaders): ProbeResponse {
  return {
    status,
    location: headers.location,
    cookies: headers['set-cookie'],
    ...grpcStatusOf(headers),
  };
}

function grpcStatusOf(headers: IncomingHttpHeaders): Pick<ProbeResponse, 'grpcStatus'> {
  return { grpcStatus: Number(headers['grpc-status']) || undefined };
}
