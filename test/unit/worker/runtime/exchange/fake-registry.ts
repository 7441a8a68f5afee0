import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { pack } from 'tar-stream';
import { sha256 } from '../../../../../worker/runtime/image/store/documents.ts';
import { MediaType } from '../../../../../worker/runtime/image/store/types.ts';

const PIECE = 64 * 1024;

/** A registry with one image, which counts what it sends. */
export class FakeRegistry {
  readonly digest: string;
  readonly layer: Buffer;
  readonly #blobs: ReadonlyMap<string, Buffer>;
  readonly #server: Server;
  /** Bytes of the layer that it has sent. */
  sent = 0;
  /** How many read the layer now. */
  readers = 0;
  /** Milliseconds between two pieces of the layer, of 64 KiB. */
  pause = 0;
  /** The byte of the layer before which it stops sending. */
  silentFrom = Infinity;
  /** `Authorization` that it wants. */
  authorization: string | undefined;

  private constructor(layer: Buffer) {
    this.layer = layer;
    const config = json({
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: {},
      rootfs: { type: 'layers', diff_ids: [sha256(layer)] },
    });
    const describe = (mediaType: string, data: Buffer) => {
      return { mediaType, digest: sha256(data), size: data.length };
    };
    const manifest = json({
      schemaVersion: 2,
      mediaType: MediaType.ociManifest,
      config: describe(MediaType.ociConfig, config),
      layers: [describe(MediaType.ociLayer, layer)],
    });
    this.digest = sha256(manifest);
    this.#blobs = new Map([config, layer, manifest].map((data) => [sha256(data), data]));
    this.#server = createServer(async ({ headers, url = '' }, response) => {
      if (this.authorization && headers.authorization !== this.authorization) {
        return void response.writeHead(401, { 'www-authenticate': 'Basic realm="x"' }).end();
      }
      const wanted = url.split('/').at(-1) ?? '';
      const data = this.#blobs.get(wanted === 'latest' ? this.digest : wanted);
      if (!data) return void response.writeHead(404).end();
      const start = Number(/^bytes=(\d+)-$/.exec(headers.range ?? '')?.[1] ?? 0);
      if (data === manifest) response.setHeader('content-type', MediaType.ociManifest);
      if (start > 0) {
        response.writeHead(206, {
          'content-range': `bytes ${start}-${data.length - 1}/${data.length}`,
        });
      }
      if (data !== layer) return void response.end(data.subarray(start));
      await this.#send(response, start);
    });
  }

  static async open(size: number): Promise<FakeRegistry> {
    const tar = pack();
    tar.entry({ name: 'data' }, randomBytes(size));
    tar.finalize();
    const chunks: Buffer[] = [];
    for await (const chunk of tar) chunks.push(chunk as Buffer);
    const registry = new FakeRegistry(Buffer.concat(chunks));
    registry.#server.listen(0, '127.0.0.1');
    await once(registry.#server, 'listening');
    return registry;
  }

  get reference(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}/app`;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  async #send(response: ServerResponse, start: number): Promise<void> {
    this.readers++;
    response.once('close', () => this.readers--);
    for (let at = start; at < this.layer.length && !response.destroyed; ) {
      if (at >= this.silentFrom) return;
      const piece = this.layer.subarray(at, at + PIECE);
      at += piece.length;
      this.sent += piece.length;
      await new Promise((resolve) => response.write(piece, resolve));
      if (this.pause > 0) await sleep(this.pause);
    }
    response.end();
  }
}

const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
