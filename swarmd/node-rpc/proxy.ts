import { once } from 'node:events';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { httpErrorOf } from '../api/http/errors.ts';
import { RAW_STREAM } from '../api/http/stream-reply.ts';
import { hijack, splice, upgradeBody } from '../api/http/upgrade.ts';
import { type ClusterCall, requireUp } from './cluster-call.ts';
import { jsonLines } from './json-lines.ts';
import type { ClusterNode } from './nodes.ts';

export interface Destination {
  readonly node: ClusterNode;
  /** What the node is asked, with its query. */
  readonly path: string;
  /** JSON that takes the place of the request's body. */
  readonly body?: unknown;
  /** Changes each object of an answer that has one on every line. */
  readonly rewrite?: (object: object) => object;
}

/** Of one connection, and not of what travels over it. */
const HOP_BY_HOP = ['connection', 'expect', 'host', 'keep-alive', 'transfer-encoding', 'upgrade'];

/**
 * Passes a request on to the engine of a node and its answer back, both as they come and at the pace of
 * the slower side. A connection that becomes a stream does so all the way.
 */
export async function proxyRequest(
  call: ClusterCall,
  request: FastifyRequest,
  reply: FastifyReply,
  destination: Destination,
): Promise<void> {
  requireUp(destination.node);
  const upstream = send(call, request, destination);
  reply.raw.once('close', () => upstream.destroy());
  const answer = await answerOf(upstream);
  if (answer.stream) {
    const type = answer.head.headers['content-type'] ?? RAW_STREAM;
    return splice(hijack(request, reply, type), answer.stream);
  }
  reply.hijack();
  const { headers, statusCode = 500, statusMessage } = answer.head;
  const rewrite = statusCode === 200 ? destination.rewrite : errorRewrite(answer.head);
  if (rewrite) delete headers['content-length'];
  reply.raw.writeHead(statusCode, statusMessage, without(headers));
  reply.raw.flushHeaders();
  const content = rewrite ? rewritten(answer.head, rewrite) : answer.head;
  // One of the two went away: the other one sees its connection end.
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

async function* rewritten(input: IncomingMessage, rewrite: (object: object) => object) {
  for await (const object of jsonLines<object>(input)) {
    yield `${JSON.stringify(rewrite(object))}\n`;
  }
}

function send(
  call: ClusterCall,
  { method, raw }: FastifyRequest,
  { node, path, body }: Destination,
): ClientRequest {
  const text = body === undefined ? upgradeBody(raw) : Buffer.from(JSON.stringify(body));
  const { upgrade } = raw.headers;
  const upstream = call.request(node, method, path, {
    ...without(raw.headers),
    ...(text ? { 'content-length': String(text.length) } : {}),
    ...(upgrade ? { connection: 'Upgrade', upgrade } : {}),
  });
  if (text) upstream.end(text);
  else raw.pipe(upstream);
  return upstream;
}

interface UpstreamAnswer {
  readonly head: IncomingMessage;
  /** What the connection has become. */
  readonly stream?: Duplex;
}

async function answerOf(upstream: ClientRequest): Promise<UpstreamAnswer> {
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
    // A later failure is seen by whoever reads the answer.
    upstream.on('error', () => undefined);
    ended.abort();
  }
}

function without(headers: IncomingHttpHeaders): Record<string, string | string[]> {
  const kept = Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name));
  return Object.fromEntries(kept) as Record<string, string | string[]>;
}
