import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import type { Server, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import tls from 'node:tls';
import { WebSocket, WebSocketServer } from 'ws';
import {
  type Backend,
  type ProxyConfig,
  renderConfig,
} from '../../../../../netdriver/proxy/config/index.ts';
import type { RoutedTask } from '../../../../../netdriver/proxy/types.ts';
import type { HostRoute } from '../../../../../proto/gen/swarm/routes.ts';
import { onEnd } from '../../../../support/cleanup.ts';
import { LoopbackHaproxy } from '../../../../support/haproxy.ts';
import { freePort, LOOPBACK } from '../../../../support/loopback.ts';
import { type TableOptions, tableOf } from './tables.ts';

export interface Reply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
  /** What an echo task received. */
  readonly seen?: { task: string; url: string; bytes: number; headers: http.IncomingHttpHeaders };
}

export type OpenSite = (t: TestContext) => Promise<Site>;

export function taskAt(taskId: string, port: number): RoutedTask {
  return { taskId, address: LOOPBACK, ports: new Map([[80, port]]), isReady: true };
}

export function echoServer(task: string): http.Server {
  const server = http.createServer((request, response) => {
    const seen = { task, url: request.url, headers: request.headers, bytes: 0 };
    request.on('data', (chunk: Buffer) => {
      seen.bytes += chunk.length;
    });
    request.on('end', () => response.end(JSON.stringify(seen)));
  });
  new WebSocketServer({ server }).on('connection', (socket) =>
    socket.on('message', (data) => socket.send(data)),
  );
  return server;
}

function replyOf(status: number, headers: http.IncomingHttpHeaders, body: string): Reply {
  return { status, headers, body, seen: body.startsWith('{') ? JSON.parse(body) : undefined };
}

/** HAProxy, its clients, and the services `a` and `b` with one echo task each. */
export class Site {
  readonly tasks = new Map<string, RoutedTask[]>();

  private constructor(
    private readonly t: TestContext,
    readonly proxy: LoopbackHaproxy,
    private readonly isRelayed: boolean,
  ) {}

  static async open(t: TestContext, program: string, { isRelayed = false } = {}): Promise<Site> {
    const site = new Site(t, await LoopbackHaproxy.create(program), isRelayed);
    onEnd(t, () => site.proxy.close());
    await site.addTask('a');
    await site.addTask('b');
    return site;
  }

  async addTask(
    serviceId: string,
    taskId = serviceId,
    server: Server = echoServer(taskId),
  ): Promise<RoutedTask> {
    const port = await freePort();
    const sockets: Socket[] = [];
    await once(
      server.listen(port, LOOPBACK).on('connection', (socket) => sockets.push(socket)),
      'listening',
    );
    onEnd(this.t, () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    const task = taskAt(taskId, port);
    this.tasks.set(serviceId, [...(this.tasks.get(serviceId) ?? []), task]);
    return task;
  }

  render(routes: readonly HostRoute[], options?: TableOptions): ProxyConfig {
    return renderConfig(
      tableOf(routes, options),
      { of: (id) => this.tasks.get(id) ?? [] },
      this.proxy.environment,
    );
  }

  async serve(
    routes: readonly HostRoute[],
    options?: TableOptions,
  ): Promise<[Backend, ...Backend[]]> {
    const config = this.render(routes, options);
    await this.proxy.load(config);
    if (this.isRelayed) await this.proxy.startRelaying();
    const [first, ...others] = config.hosts.flatMap((host) => host.backends);
    assert.ok(first);
    return [first, ...others];
  }

  /** An HTTP/1.1 request that the caller ends. */
  request(host: string, path: string, options: http.RequestOptions = {}): http.ClientRequest {
    const headers = { host, ...options.headers };
    return http
      .request({
        host: LOOPBACK,
        port: this.proxy.httpPort,
        path,
        agent: false,
        ...options,
        headers,
      })
      .on('error', () => {});
  }

  async http(
    host: string,
    path = '/',
    options: http.RequestOptions = {},
    body = '',
  ): Promise<Reply> {
    const [response] = await once(this.request(host, path, options).end(body), 'response');
    return replyOf(response.statusCode, response.headers, await text(response));
  }

  /** The task and the URL that it received, or the proxy's status. */
  async outcome(
    host: string,
    path = '/',
    options: http.RequestOptions = {},
  ): Promise<string | number> {
    const { seen, status } = await this.http(host, path, options);
    return seen ? `${seen.task} ${seen.url}` : status;
  }

  /** An HTTP/2 request over TLS that the caller ends. */
  stream(host: string, path: string, method: string): http2.ClientHttp2Stream {
    const session = http2.connect(`https://${LOOPBACK}:${this.proxy.httpsPort}`, {
      servername: host,
      rejectUnauthorized: false,
    });
    onEnd(this.t, () => session.destroy());
    const headers = { ':authority': host, ':path': path, ':method': method };
    return session
      .on('error', () => {})
      .request(headers)
      .on('error', () => {});
  }

  async h2(host: string, path = '/', body?: string): Promise<Reply> {
    const stream = this.stream(host, path, body ? 'POST' : 'GET').end(body);
    const [headers] = await once(stream, 'response');
    return replyOf(
      headers[':status'],
      headers,
      headers[':status'] === 200 ? await text(stream) : '',
    );
  }

  async webSocket(host: string): Promise<WebSocket> {
    const socket = new WebSocket(`ws://${LOOPBACK}:${this.proxy.httpPort}`, { headers: { host } });
    onEnd(this.t, () => socket.terminate());
    await once(socket, 'open');
    return socket;
  }

  async certificateFor(servername: string): Promise<string | undefined> {
    const socket = tls.connect({
      host: LOOPBACK,
      port: this.proxy.httpsPort,
      servername,
      rejectUnauthorized: false,
    });
    await once(socket, 'secureConnect');
    const pem = socket.getPeerX509Certificate()?.toString().trim();
    socket.destroy();
    return pem;
  }
}

export async function assertEchoes(socket: WebSocket, message = 'hello'): Promise<void> {
  socket.send(message);
  const [data] = await Promise.race([once(socket, 'message'), once(socket, 'close')]);
  assert.equal(String(data), message);
}
