import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import type { AccessLogQuery, EntryProxy } from '../../../netdriver/index.ts';
import { proxyReport } from '../../api/entry/proxies.ts';
import { PROXY_STATS_PATH } from '../protocol.ts';

/** Answers a manager's query of this node's entry proxy. */
export async function serveProxy(
  proxy: EntryProxy,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const closed = new AbortController();
  response.once('close', () => closed.abort());
  // The server allows half-open connections, so an idle stream would not notice that the manager left.
  const close = () => response.destroy();
  const { socket } = request;
  socket.once('end', close);
  try {
    const body = await json(request);
    const values =
      path === PROXY_STATS_PATH
        ? reportLines(proxy, body as { hosts: string[] })
        : proxy.logs(body as AccessLogQuery, closed.signal);
    response.flushHeaders();
    await pipeline(serialize(values), response);
  } finally {
    socket.off('end', close);
  }
}

async function* reportLines(
  proxy: EntryProxy,
  { hosts }: { readonly hosts: readonly string[] },
): AsyncGenerator<object> {
  const { routes, ...header } = await proxyReport(proxy, hosts);
  yield header;
  yield* routes;
}

async function* serialize(values: AsyncIterable<object>): AsyncGenerator<string> {
  for await (const value of values) yield `${JSON.stringify(value)}\n`;
}
