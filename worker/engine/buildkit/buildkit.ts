import { existsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { connect } from 'node:http2';
import { createConnection } from 'node:net';
import type { Duplex } from 'node:stream';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { endsWithin } from '../../../common/async/deadline.ts';
import { deferred } from '../../../common/async/deferred.ts';
import { BUILD_LIMITS, IMAGE_GC_LIMITS } from '../../../common/limits/image.ts';
import { GRPC_OPTIONS } from '../../../common/system/grpc/options.ts';
import { hasHeadroom } from '../disk/headroom.ts';
import type { Reclaimer } from '../disk/reclaimer.ts';
import type { CollectedCache } from '../image/gc/collector.ts';
import type { BuildCache, BuildKitApi, ImagesApi } from '../types.ts';
import { Buildkitd, type BuildkitdComponents, type BuildkitdInit } from './daemon.ts';
import { type Interceptor, proxyGrpc } from './grpc-proxy.ts';
import {
  asClassicWorkers,
  pruneRequest,
  readUsage,
  readUsages,
  unwrapBytes,
  wrapBytes,
} from './messages.ts';
import { MobyExporter } from './moby-exporter.ts';

export interface BuildKitComponents extends BuildkitdComponents {
  readonly images: Pick<ImagesApi, 'tag'>;
  readonly reclaimer: Pick<Reclaimer, 'reclaim'>;
}

const CONTROL = '/moby.buildkit.v1.Control';
const SESSION_HEADER = /^x-docker-expose-session-/;
const CACHE_SHARE = 1 / 10;
/** Each expiry starts buildkitd, so an idle cache is checked rarely. */
const EXPIRY_INTERVAL_MS = 6 * 3_600_000;
const HEADROOM_CHECK_MS = 2_000;
const NO_CACHE: BuildCache = { bytes: 0, createdAt: 0, usedAt: 0 };

const unchanged = (message: Buffer): Buffer => message;

/** The BuildKit that buildx expects inside an engine, served by a private buildkitd. */
export class BuildKit implements BuildKitApi, CollectedCache {
  readonly #components: BuildKitComponents;
  readonly #daemon: Buildkitd;
  readonly #dir: string;
  /** Monotonic; -Infinity after a build. */
  #expiredAt: number;
  #clients = 0;
  /** Nothing was built since the cache was emptied. */
  #isEmpty = false;

  constructor(components: BuildKitComponents, init: BuildkitdInit) {
    this.#components = components;
    this.#daemon = new Buildkitd(components, init);
    this.#dir = init.dir;
    this.#expiredAt = components.clock.monotonic();
  }

  start(): Promise<void> {
    return this.#daemon.killLeftover();
  }

  stop(): Promise<void> {
    return this.#daemon.stop();
  }

  serve(client: Duplex): void {
    if (client.destroyed) return;
    const closed = new Promise((resolve) => client.once('close', resolve));
    const upstream = this.#daemon.use(closed).then(() => {
      void this.#whileBuilding(closed);
      const dial = () => createConnection(this.#daemon.socket);
      const session = connect('http://buildkitd', { createConnection: dial });
      session.on('error', () => client.destroy());
      void closed.then(() => session.destroy());
      return session;
    });
    // Each call reports the failure; a client may make none.
    upstream.catch(() => {});
    proxyGrpc(client, { upstream, intercept: (method) => this.#interceptor(method) });
  }

  async session(headers: NodeJS.Dict<string[]>): Promise<Duplex> {
    const metadata = new Metadata();
    for (const [name, values = []] of Object.entries(headers)) {
      if (SESSION_HEADER.test(name)) for (const value of values) metadata.add(name, value);
    }
    const { client, close } = await this.#connect();
    const call = client.makeBidiStreamRequest(
      `${CONTROL}/Session`,
      wrapBytes,
      unwrapBytes,
      metadata,
    );
    // Destroying a call of grpc-js does not cancel it.
    call.once('close', () => {
      call.on('error', () => {}).cancel();
      close();
    });
    return call as unknown as Duplex;
  }

  async cache(): Promise<BuildCache> {
    const records = await this.#ifUsed('DiskUsage', Buffer.alloc(0), readUsages);
    return records.reduce(
      (all, { bytes, createdAt, usedAt }) => ({
        bytes: all.bytes + bytes,
        createdAt: Math.min(all.createdAt || createdAt, createdAt),
        usedAt: Math.max(all.usedAt, usedAt, createdAt),
      }),
      NO_CACHE,
    );
  }

  prune(): Promise<number> {
    return this.#prune({});
  }

  async expire(maxAgeMs: number): Promise<void> {
    const now = this.#components.clock.monotonic();
    if (!this.#isCollectable() || now - this.#expiredAt < Math.min(maxAgeMs, EXPIRY_INTERVAL_MS))
      return;
    this.#expiredAt = now;
    const { blocks, bsize } = await statfs(this.#dir);
    await this.#prune({ keepMs: maxAgeMs });
    await this.#prune({
      keepBytes: Math.min(IMAGE_GC_LIMITS.buildKitBytes.max, blocks * bsize * CACHE_SHARE),
    });
  }

  /** buildkitd skips the records that a build uses, and removes the least recently used first. */
  async evict(isEnough: () => Promise<boolean>): Promise<boolean> {
    if (!this.#isCollectable()) return false;
    let removed = await this.#prune({ keepBytes: (await this.cache()).bytes / 2 });
    if (!(await isEnough())) {
      removed += await this.prune();
      this.#isEmpty = removed === 0 && this.#clients === 0;
    }
    return removed > 0;
  }

  #isCollectable(): boolean {
    return !this.#isEmpty && existsSync(this.#dir);
  }

  /** Only its client could repeat a build, so space is reclaimed before the disk is full. */
  async #whileBuilding(closed: Promise<unknown>): Promise<void> {
    const { clock, logger, reclaimer } = this.#components;
    this.#clients++;
    this.#isEmpty = false;
    do {
      await reclaimer
        .reclaim(hasHeadroom)
        .catch((err: unknown) => logger.warn({ err }, 'failed to reclaim disk space'));
    } while (!(await endsWithin(clock, HEADROOM_CHECK_MS, closed)));
    this.#clients--;
    this.#expiredAt = -Infinity;
  }

  async #prune(kept: Parameters<typeof pruneRequest>[0]): Promise<number> {
    const removed = await this.#ifUsed('Prune', pruneRequest(kept), (record) => [
      readUsage(record),
    ]);
    return removed.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  #interceptor(method: string): Interceptor | undefined {
    if (method === `${CONTROL}/ListWorkers`) return { response: asClassicWorkers };
    if (method !== `${CONTROL}/Solve`) return undefined;
    const { clock, images, runtime } = this.#components;
    return new MobyExporter({ images, runtime, now: () => clock.now() });
  }

  /** The records of a call about the cache; none if BuildKit never ran here or is no longer installed. */
  async #ifUsed(
    method: string,
    request: Buffer,
    read: (response: Buffer) => BuildCache[],
  ): Promise<BuildCache[]> {
    if (!existsSync(this.#dir)) return [];
    const connection = await this.#connect().catch((err: unknown) => {
      this.#components.logger.warn({ err }, "cannot reach BuildKit's cache");
    });
    if (!connection) return [];
    try {
      const path = `${CONTROL}/${method}`;
      const call = connection.client.makeServerStreamRequest(path, unchanged, read, request);
      return (await call.toArray()).flat();
    } finally {
      connection.close();
    }
  }

  async #connect(): Promise<{ client: Client; close(): void }> {
    const client = new Client(`unix://${this.#daemon.socket}`, credentials.createInsecure(), {
      ...GRPC_OPTIONS,
      'grpc.max_receive_message_length': BUILD_LIMITS.buildKitMessage.max,
      // A shared subchannel would still be backing off from the previous buildkitd.
      'grpc.use_local_subchannel_pool': 1,
    });
    const { promise: closing, resolve: close } = deferred();
    const closed = closing.then(() => client.close());
    await this.#daemon.use(closed).catch((error: unknown) => {
      close();
      throw error;
    });
    return { client, close };
  }
}
