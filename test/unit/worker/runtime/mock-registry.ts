import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { pack } from 'tar-stream';
import { sha256 } from '../../../../worker/runtime/image/store/documents.ts';
import { hostPlatform } from '../../../../worker/runtime/image/store/platform.ts';
import { type Descriptor, MediaType } from '../../../../worker/runtime/image/store/types.ts';
import { onEnd } from '../../../support/cleanup.ts';

export const HOST = hostPlatform(process.arch);

/** Returns a truthy value if it has answered; otherwise the registry answers as the spec says. */
export type Quirk = (request: IncomingMessage, response: ServerResponse) => unknown;

export interface ImageInit {
  readonly platform?: object;
  readonly compress?: (tar: Buffer) => Buffer;
  /** Overrides fields of the layer's descriptor. */
  readonly layer?: object;
  /** Overrides fields of the manifest. */
  readonly manifest?: object;
}

/** A read-only registry on loopback. Every repository has the same content and the tag `latest`. */
export class MockRegistry {
  readonly blobs = new Map<string, Buffer>();
  /** `METHOD url` */
  readonly requests: string[] = [];
  readonly authorizations = new Set<string | undefined>();
  quirk: Quirk = () => false;
  /** The digest of `latest`: the manifest or index that was added last. */
  latest = '';
  port = 0;
  readonly #types = new Map<string, string>();

  static async open(t: TestContext, init: { port?: number; address?: string; tls?: object } = {}) {
    const registry = new MockRegistry();
    const handler = (request: IncomingMessage, response: ServerResponse) => {
      registry.requests.push(`${request.method} ${request.url}`);
      registry.authorizations.add(request.headers.authorization);
      if (!registry.quirk(request, response)) registry.serve(request, response);
    };
    const server = init.tls ? createTlsServer(init.tls, handler) : createServer(handler);
    registry.#address = init.address ?? '127.0.0.1';
    await once(server.listen(init.port ?? 0, registry.#address), 'listening');
    registry.port = (server.address() as AddressInfo).port;
    onEnd(t, () => {
      server.closeAllConnections();
      server.close();
    });
    return registry;
  }

  #address = '';

  get host(): string {
    return `${this.#address}:${this.port}`;
  }

  count(pattern: RegExp): number {
    return this.requests.filter((line) => pattern.test(line)).length;
  }

  add(mediaType: string, content: Buffer | object): Descriptor {
    const data = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const digest = sha256(data);
    this.blobs.set(digest, data);
    this.#types.set(digest, mediaType);
    this.latest = digest;
    return { mediaType, digest, size: data.length };
  }

  /** Adds an image with one layer that no other image has. */
  async image({ platform = HOST, compress = (tar) => tar, ...init }: ImageInit = {}) {
    const archive = pack();
    archive.entry({ name: 'marker' }, randomUUID());
    archive.finalize();
    const tar = await buffer(archive as AsyncIterable<Buffer>);
    const layer = { ...this.add(MediaType.ociLayer, compress(tar)), ...init.layer };
    const rootfs = { type: 'layers', diff_ids: [sha256(tar)] };
    const config = this.add(MediaType.ociConfig, { ...platform, config: { Cmd: ['x'] }, rootfs });
    const mediaType = MediaType.ociManifest;
    const manifest = { schemaVersion: 2, mediaType, config, layers: [layer], ...init.manifest };
    return { id: config.digest, layer, entry: this.add(mediaType, manifest) };
  }

  index(manifests: readonly object[]): Descriptor {
    const mediaType = MediaType.ociIndex;
    return this.add(mediaType, { schemaVersion: 2, mediaType, manifests });
  }

  /** The manifest or blob that a request names. */
  content({ url = '' }: IncomingMessage): Buffer | undefined {
    const name = url.replace(/\?.*/, '').split('/').at(-1) ?? '';
    return this.blobs.get(name === 'latest' ? this.latest : name);
  }

  serve(request: IncomingMessage, response: ServerResponse): ServerResponse {
    if (request.url?.endsWith('/v2/')) return response.end('{}');
    const data = this.content(request);
    if (!data) return refuse(response, 404, 'MANIFEST_UNKNOWN', 'manifest unknown');
    const digest = sha256(data);
    const headers = {
      'content-type': this.#types.get(digest) ?? '',
      'docker-content-digest': digest,
    };
    return response.writeHead(200, { ...headers, 'content-length': data.length }).end(data);
  }
}

export function refuse(response: ServerResponse, status: number, code: string, message: string) {
  return response.writeHead(status).end(JSON.stringify({ errors: [{ code, message }] }));
}

export const basic = (pair: string) => `Basic ${Buffer.from(pair).toString('base64')}`;
