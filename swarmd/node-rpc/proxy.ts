import { once } from 'node:events';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { stringifyJson } from '../../common/formats/json/exact.ts';
import { httpErrorOf } from '../api/http/errors.ts';
import { bufferedBody } from '../api/http/json-body.ts';
import { responseFilter } from '../api/http/response-filter.ts';
import { RAW_STREAM } from '../api/http/stream-reply.ts';
import { serveStream } from '../api/http/upgrade.ts';
import { type ClusterCall, requireUp } from './cluster-call.ts';
import type { ClusterNode } from './nodes.ts';
import { jsonLines } from './response.ts';

export interface Destination {
  readonly node: ClusterNode;
  /** The path to request on the node, with its query. */
  readonly path: string;
  /** JSON that replaces the request's body. */
  readonly body?: unknown;
  /** Transforms each object of a newline-delimited JSON response. */
  readonly rewrite?: (object: object) => object;
}

/** Headers that apply to one connection and are not forwarded. */
const HOP_BY_HOP = ['connection', 'expect', 'host', 'keep-alive', 'transfer-encoding', 'upgrade'];

/**
 * Proxies a request to a node's engine, streaming both directions with backpressure. Upgraded
 * connections are spliced.
 */
export async function proxyRequest(
  call: ClusterCall,
  reply: FastifyReply,
  destination: Destination,
): Promise<void> {
  const { request } = reply;
  requireUp(destination.node);
  const upstream = send(call, request, destination);
  reply.raw.once('close', () => upstream.destroy());
  const answer = await responseOf(upstream);
  if (answer.stream) {
    const type = answer.head.headers['content-type'] ?? RAW_STREAM;
    return serveStream(request, reply, type, answer.stream);
  }
  reply.hijack();
  const { headers, statusCode = 500, statusMessage } = answer.head;
  const rewrite =
    statusCode === 200
      ? (destination.rewrite ?? responseFilter(request))
      : statusCode === 201
        ? destination.rewrite
        : errorRewrite(answer.head);
  if (rewrite) delete headers['content-length'];
  reply.raw.writeHead(statusCode, statusMessage, without(headers));
  reply.raw.flushHeaders();
  const content = rewrite ? rewritten(answer.head, rewrite) : answer.head;
  // If one side disconnects, close the other.
  await pipeline(content, reply.raw).catch(() => reply.raw.destroy());
}

/** Adds the error code, which nodes of an older release do not send. */
function errorRewrite({ statusCode = 500, headers }: IncomingMessage) {
  if (statusCode < 400 || headers['content-type'] !== 'application/json') return undefined;
  return (body: { code?: unknown }) => ({
    ...body,
    code: httpErrorOf({ statusCode, code: body.code }).code,
  });
}

async function* rewritten(input: IncomingMessage, rewrite: (object: object) => unknown) {
  for await (const object of jsonLines<object>(input)) {
    yield `${stringifyJson(rewrite(object))}\n`;
  }
}

function send(
  call: ClusterCall,
  { method, raw }: FastifyRequest,
  { node, path, body }: Destination,
): ClientRequest {
  const text = body === undefined ? bufferedBody(raw) : Buffer.from(stringifyJson(body));
  const { upgrade, 'transfer-encoding': coding } = raw.headers;
  const upstream = call.request(node, method, path, {
    ...without(raw.headers),
    ...(text ? { 'content-length': String(text.length) } : {}),
    // Node.js sends the body of a GET unframed, and the engine would run it as root's next request.
    ...(!text && coding !== undefined ? { 'transfer-encoding': 'chunked' } : {}),
    ...(upgrade ? { connection: 'Upgrade', upgrade } : {}),
  });
  if (text) upstream.end(text);
  else raw.pipe(upstream);
  return upstream;
}

interface UpstreamResponse {
  readonly head: IncomingMessage;
  /** The upgraded connection. */
  readonly stream?: Duplex;
}

async function responseOf(upstream: ClientRequest): Promise<UpstreamResponse> {
  const ended = new AbortController();
  const { signal } = ended;
  try {
    return await Promise.race([
      once(upstream, 'response', { signal }).then(([head]) => ({ head })),
      once(upstream, 'upgrade', { signal }).then(([head, stream, first]) => {
        if (first.length > 0) stream.unshift(first);
        return { head, stream };
      }),
    ]);
  } finally {
    // Later errors reach the reader of the response.
    upstream.on('error', () => undefined);
    ended.abort();
  }
}

function without(headers: IncomingHttpHeaders): Record<string, string | string[]> {
  const kept = Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name));
  return Object.fromEntries(kept) as Record<string, string | string[]>;
}
