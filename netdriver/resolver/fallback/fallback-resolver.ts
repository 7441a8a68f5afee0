import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { StackNames } from '../../../proto/gen/swarm/dns.ts';
import { Coalescer } from '../../base/coalescer.ts';
import { duplicateFrom, isInNamespace } from '../../kernel/sockets/shared-sockets.ts';
import type { NetworkNames } from '../network-names.ts';
import type { ResolvConf } from '../resolv-conf.ts';
import type { PendingQuery, ResolverSockets } from '../resolver.ts';
import { FallbackFiles, type HeldResolver, type Manifest } from './files.ts';
import { Holder, isRunning, terminate } from './holder.ts';
import { QueryJournal } from './query-journal.ts';

/** The pause between two updates grows with their cost, which bounds their share of a CPU. */
const PAUSE_MS = { min: 50, perResolver: 0.5, perEndpoint: 0.2 } as const;
const RETRY_MS = 1_000;
const ACTIVATION_TIMEOUT_MS = 3_000;

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface FallbackSource {
  resolvers(): readonly HeldResolver[];
  names(): Promise<readonly NetworkNames[]>;
}

/**
 * The daemon's side of the fallback resolver: keeps the holder and the
 * snapshot of the names current.
 */
export class FallbackResolver {
  readonly #components: Components;
  readonly #files: FallbackFiles;
  readonly #dns: ResolvConf | undefined;
  readonly #holderUpdates: Coalescer;
  readonly #nameUpdates: Coalescer;
  /** Undefined while the daemon's state is incomplete: before `start`, and after `handOver`. */
  #source: FallbackSource | undefined;
  /** The previous daemon's holder. */
  #predecessor: Manifest | undefined;
  #holder: Holder | undefined;
  #held: ReadonlySet<ResolverSockets> = new Set();
  #journal: QueryJournal | undefined;
  #endpointCount = 0;
  #hasPending = false;
  #isRetrying = false;
  #lastError = '';

  constructor(components: Components, init: { runDir: string; dns?: ResolvConf }) {
    const { clock } = components;
    this.#components = components;
    this.#files = new FallbackFiles(components, join(init.runDir, 'resolver'));
    this.#dns = init.dns;
    this.#holderUpdates = new Coalescer(
      () => this.#attempt((source) => this.#updateHolder(source)),
      () => sleep(clock, PAUSE_MS.min + this.#held.size * PAUSE_MS.perResolver),
    );
    this.#nameUpdates = new Coalescer(
      () => this.#attempt((source) => this.#updateNames(source)),
      () => sleep(clock, PAUSE_MS.min + this.#endpointCount * PAUSE_MS.perEndpoint),
    );
    const manifest = this.#files.readManifest();
    if (manifest && isRunning(manifest)) this.#predecessor = manifest;
  }

  lastKnownNames(): readonly NetworkNames[] {
    return this.#files.readNames();
  }

  /** They apply until a manager is reachable. */
  lastKnownStacks(): StackNames[] {
    const resolvers = this.#files.readManifest()?.resolvers ?? [];
    return [...new Set(resolvers.flatMap(({ asker }) => asker.stack ?? []))];
  }

  /** Container IDs. They apply until the agent has loaded its tasks. */
  lastKnownSoleReplicas(): Set<string> {
    const resolvers = this.#files.readManifest()?.resolvers ?? [];
    const sole = resolvers.filter(({ asker }) => asker.networks.some((one) => one.soleReplica));
    return new Set(sole.map(({ containerId }) => containerId));
  }

  /** Duplicates a container's sockets from the previous daemon's holder; undefined if it has none. */
  inherit(containerId: string, netnsPath: string): ResolverSockets | undefined {
    const { pid = 0, resolvers = [] } = this.#predecessor ?? {};
    const sockets = resolvers.find((held) => held.containerId === containerId)?.sockets;
    if (!sockets) return undefined;
    let fd: number | undefined;
    try {
      fd = duplicateFrom(pid, sockets.udp);
      if (!isInNamespace(fd, netnsPath)) throw new Error('the container has restarted');
      const tcp = { ...sockets.tcp, fd: duplicateFrom(pid, sockets.tcp) };
      return { udp: { ...sockets.udp, fd }, tcp };
    } catch (error) {
      if (fd !== undefined) closeSync(fd);
      const what = 'cannot take over the sockets of the fallback resolver; opening new ones';
      this.#components.logger.warn({ containerId, error: errorMessage(error) }, what);
      return undefined;
    }
  }

  /** Call when the daemon answers on all sockets: it ends the previous fallback resolver. */
  start(source: FallbackSource): void {
    this.#source = source;
    this.containersChanged();
  }

  /** The change of a container that has yet to start waits for `containerStarts`, so that many share a holder. */
  containersChanged({ isPending = false } = {}): void {
    this.#hasPending = isPending;
    if (isPending) return;
    if (this.#source) void this.#holderUpdates.run();
    this.namesChanged();
  }

  containerStarts(): void {
    if (this.#hasPending) this.containersChanged();
    else this.namesChanged();
  }

  namesChanged(): void {
    if (this.#source) void this.#nameUpdates.run();
  }

  /** Has the fallback resolver answer `query` if the daemon dies before calling the returned function. */
  journal(query: PendingQuery): (() => void) | undefined {
    return this.#journal?.add(query);
  }

  /** Resolves when the fallback resolver answers with the current names. */
  async handOver(): Promise<void> {
    if (!this.#source) return;
    const last = this.#source;
    this.#source = undefined;
    await Promise.all([this.#holderUpdates.stop(), this.#nameUpdates.stop()]);
    await this.#attempt((source) => this.#updateNames(source), last);
    await this.#attempt((source) => this.#updateHolder(source), last);
    this.#journal?.close();
    if (!this.#holder) return;
    await endsWithin(this.#components.clock, ACTIVATION_TIMEOUT_MS, this.#holder.activate());
  }

  /** Terminates the holder or fallback resolver that the previous daemon left. */
  endPredecessor(): void {
    if (this.#predecessor) terminate(this.#predecessor);
    this.#predecessor = undefined;
  }

  /** Synchronous, so that no descriptor is closed meanwhile. At any point, the manifest names a live holder. */
  #updateHolder(source: FallbackSource): void {
    const resolvers = source.resolvers();
    const sockets = resolvers.map((resolver) => resolver.sockets);
    const old = this.#holder;
    let next: Holder | undefined;
    if (sockets.length === 0) {
      this.#files.removeManifest();
    } else {
      const isHeld = sockets.length === this.#held.size && sockets.every((s) => this.#held.has(s));
      this.#files.create();
      this.#journal ??= new QueryJournal(this.#files.directory);
      next = old && isHeld ? old : this.#spawn(sockets);
      try {
        this.#files.writeManifest({ ...next.id, dns: this.#dns, resolvers });
      } catch (error) {
        if (next !== old) terminate(next.id);
        throw error;
      }
    }
    this.#holder = next;
    this.#held = new Set(sockets);
    if (old && old !== next) terminate(old.id);
    this.endPredecessor();
  }

  #spawn(sockets: readonly ResolverSockets[]): Holder {
    const fds = sockets.flatMap(({ udp, tcp }) => [udp.fd, tcp.fd]);
    const holder = new Holder(this.#components, { directory: this.#files.directory, fds });
    void holder.ended.then(() => {
      if (holder !== this.#holder) return;
      // It was killed, or took over while this daemon was frozen.
      this.#held = new Set();
      this.#retry();
    });
    return holder;
  }

  async #updateNames(source: FallbackSource): Promise<void> {
    const networks = await source.names();
    const groups = networks.flatMap((network) => network.groups);
    this.#endpointCount = groups.reduce((sum, { endpoints }) => sum + endpoints.length, 0);
    await this.#files.writeNames(networks);
  }

  /** A failure must not keep containers from starting: it is logged and retried. */
  async #attempt(
    update: (source: FallbackSource) => void | Promise<void>,
    source = this.#source,
  ): Promise<void> {
    try {
      if (source) await update(source);
    } catch (error) {
      const text = errorMessage(error);
      const what = 'cannot update the fallback resolver: DNS lookups may fail while swarmd is down';
      if (text !== this.#lastError) this.#components.logger.error({ error: text }, what);
      this.#lastError = text;
      // It would answer beside this daemon, with stale names.
      this.endPredecessor();
      this.#retry();
    }
  }

  #retry(): void {
    if (this.#isRetrying) return;
    this.#isRetrying = true;
    this.#components.clock.setTimer(RETRY_MS, () => {
      this.#isRetrying = false;
      this.containersChanged();
    });
  }
}
