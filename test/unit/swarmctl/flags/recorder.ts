import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { text } from 'node:stream/consumers';

const SERVICE = {
  ID: 'web',
  Version: { Index: 1 },
  Spec: {
    Name: 'web',
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate: { ContainerSpec: { Image: 'img:1', Env: ['OLD=1'], TTY: true, ReadOnly: true } },
  },
};

/** The lookups that either client makes before the request that matters. */
const LOOKUPS: Readonly<Record<string, object>> = {
  '/_ping': {},
  '/info': {},
  '/containers/box/json': { Id: 'box', Config: {}, State: { Running: true } },
  '/services/web': SERVICE,
};

/** A daemon that records requests and refuses them, which ends the client. */
export class Recorder {
  readonly host: string;
  readonly #server: Server;
  #facts: string[] = [];

  private constructor(socket: string) {
    this.host = `unix://${socket}`;
    this.#server = createServer(async (request, response) => {
      // Like Docker, this daemon has no cache of build contexts.
      if (request.url === '/build/context') return void response.writeHead(404).end();
      const found = await this.#record(request);
      const headers = {
        'Content-Type': 'application/json',
        'Api-Version': '1.50',
        Ostype: 'linux',
      };
      response.writeHead(found ? 200 : 400, headers);
      response.end(JSON.stringify(found ?? { message: 'recorded' }));
    }).listen(socket);
  }

  static async start(socket: string): Promise<Recorder> {
    const recorder = new Recorder(socket);
    await once(recorder.#server, 'listening');
    return recorder;
  }

  async stop(): Promise<void> {
    await once(this.#server.close(), 'close');
  }

  /** What was requested since the last call: the routes, and `path=value` for each value that is set. */
  take(): string[] {
    return [...new Set(this.#facts.splice(0))].sort();
  }

  async #record(request: IncomingMessage): Promise<object | undefined> {
    const url = new URL(request.url ?? '', 'http://daemon');
    const path = decodeURIComponent(url.pathname).replace(/^\/v[\d.]+\//, '/');
    const body = await text(request);
    if (request.method !== 'DELETE' && LOOKUPS[path]) return LOOKUPS[path];
    this.#facts.push(`${request.method} ${path}`);
    for (const [key, value] of url.searchParams) {
      const isJson = /^([[{].*|true|false|null|0)$/.test(value);
      this.#facts.push(...factsOf(`?${key}`, isJson ? JSON.parse(value) : value));
    }
    if (body.startsWith('{')) this.#facts.push(...factsOf('', JSON.parse(body)));
    return undefined;
  }
}

/** Zero values are left out, as Go's decoder cannot tell them from absent ones. */
function factsOf(path: string, value: unknown): string[] {
  if (!value) return [];
  if (typeof value !== 'object') return [`${path}=${value === true ? 1 : value}`];
  if (Array.isArray(value)) {
    // Docker sorts some lists. The order matters only in a command.
    if (/(Cmd|Args)$/.test(path) && value.length > 0) return [`${path}=${JSON.stringify(value)}`];
    return value.flatMap((item) => factsOf(path, item));
  }
  // A filter's values are a list or a set.
  if (path.startsWith('?filters.')) return factsOf(path, Object.keys(value));
  return Object.entries(value).flatMap(([key, item]) => factsOf(`${path}.${key}`, item));
}
