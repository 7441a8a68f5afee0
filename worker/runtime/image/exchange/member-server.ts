import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { readAtMost } from '../../../../common/async/read-at-most.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { BlobSource } from './blob-source.ts';
import type { Members } from './members.ts';
import { isProof } from './proof.ts';
import type { DownloadReport, Tracker } from './tracker.ts';

/** Services share the network with this: more than these are sent elsewhere. */
const STREAMS_MAX = 16;
const REQUEST_BYTES_MAX = 256 * 1024;

export interface MemberServerComponents {
  readonly members: Members;
  readonly blobSource: BlobSource;
  readonly tracker: Tracker;
  readonly logger: Logger;
}

/** Answers the other members: where to take a blob from, what is here, and the blobs themselves. */
export class MemberServer {
  readonly #parts: MemberServerComponents;
  readonly #nodeIds = new WeakMap<Socket, string>();
  #streams = 0;

  constructor(components: MemberServerComponents) {
    this.#parts = components;
    const server = createServer((request, response) => {
      this.#answer(request, response).catch((error: unknown) => {
        components.logger.debug(
          { err: errorMessage(error) },
          'failed to serve image content to a peer',
        );
        if (response.headersSent) response.destroy();
        else response.writeHead(400).end();
      });
    });
    components.members.serve((nodeId, connection) => {
      this.#nodeIds.set(connection, nodeId);
      server.emit('connection', connection);
    });
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const client = this.#nodeIds.get(request.socket);
    if (client === undefined) throw new Error('the peer is not a swarm member');
    const { method, url = '' } = request;
    const [, key] = /^\/blobs\/([0-9a-f]{64})$/.exec(url) ?? [];
    if (method === 'GET' && key) return this.#blob(key, client, request, response);
    const tooLong = () => new Error('the request is too large');
    const body = await readAtMost(request, REQUEST_BYTES_MAX, tooLong);
    const json = new JsonReader({ body: JSON.parse(body.toString('utf8')) }).object('body');
    if (!json) throw new Error('the request body is empty');
    if (method === 'POST' && url === '/turns') {
      return reply(response, { from: this.#parts.tracker.turn(client, turnOf(json)) });
    }
    if (method === 'POST' && url === '/holdings') {
      return reply(response, { keys: await this.#parts.blobSource.has(json.strings('keys')) });
    }
    response.writeHead(404).end();
  }

  async #blob(
    key: string,
    client: string,
    { headers }: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { members, blobSource } = this.#parts;
    const item = await blobSource.find(key);
    const ends = { client, server: members.nodeId ?? '' };
    // The same answer for both: who does not know the digest does not learn whether it is here.
    if (!item || !isProof(`${headers['x-proof']}`, item.digest, ends)) {
      return void response.writeHead(404).end();
    }
    if (this.#streams >= STREAMS_MAX) return void response.writeHead(503).end();
    const start = Number(/^bytes=(\d+)-$/.exec(headers.range ?? '')?.[1] ?? 0);
    if (start >= item.size && item.size > 0) return void response.writeHead(416).end();
    this.#streams++;
    try {
      response.writeHead(200, { 'content-length': item.size - start });
      response.flushHeaders();
      await pipeline(item.read(start), response);
    } finally {
      this.#streams--;
    }
  }
}

function turnOf(json: JsonReader): DownloadReport {
  return {
    key: json.string('key'),
    at: json.count('at'),
    // Earlier releases with this exchange do not tell all.
    left: json.optionalCount('left') ?? Number.MAX_SAFE_INTEGER,
    waits: json.optionalBoolean('waits') ?? true,
    whole: json.boolean('whole'),
    idleMs: json.count('idleMs'),
    registry: json.boolean('registry'),
    holders: json.strings('holders'),
    failed: json.strings('failed'),
  };
}

function reply(response: ServerResponse, body: object): void {
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}
