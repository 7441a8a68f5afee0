import { type Clock, type Timer, untilNextTick } from '../../common/async/clock.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { GossipApi } from '../gossip/types.ts';
import type { Kernel } from '../kernel/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import type { Records } from '../records/records.ts';
import type { FallbackResolver } from '../resolver/fallback/fallback-resolver.ts';
import type { HeldResolver } from '../resolver/fallback/files.ts';
import type { Forwarder } from '../resolver/forwarder.ts';
import type { HostResolvConf } from '../resolver/host-resolv-conf.ts';
import { type PendingQuery, Resolver, type ResolverSockets } from '../resolver/resolver.ts';
import { viewOf } from '../resolver/view.ts';
import { askerOf, type NameDirectory } from './name-directory.ts';
import type { Sandbox } from './sandbox.ts';

const EXPIRY_CHECK_MS = 1_000;

interface Components {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly names: NameDirectory;
  readonly forwarder: Forwarder;
  readonly hostResolvConf: HostResolvConf;
  readonly gossip: Pick<GossipApi, 'members'>;
  readonly overlays: Pick<Overlays, 'get' | 'list'>;
  readonly records: Pick<Records, 'of'>;
  readonly sandboxes: () => Iterable<Sandbox>;
  readonly fallbackResolver?: FallbackResolver;
}

/** Each container that has a network with names gets a resolver of its own, which answers inside it. */
export class Resolvers {
  readonly #components: Components;
  /** The fallback resolver answers on these until `takeOver`. */
  readonly #inherited = new Map<Resolver, ResolverSockets>();
  #expiry: Timer | undefined;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Unless it runs, or is not wanted. */
  async start(sandbox: Sandbox): Promise<void> {
    if (!sandbox.wantsResolver || sandbox.resolver) return;
    const server = this.#create(sandbox);
    sandbox.resolver = { server, ...(await server.start()) };
    this.#components.fallbackResolver?.containersChanged({ isPending: sandbox.isPending });
  }

  /** Like `start`, for a container of the previous daemon. Resolves with whether its ports have changed. */
  async adopt(sandbox: Sandbox): Promise<boolean> {
    if (!sandbox.wantsResolver) return false;
    const { kernel, names, fallbackResolver } = this.#components;
    // A container that was adopted earlier may have queried these networks already.
    for (const networkId of sandbox.endpoints.keys()) names.invalidate(networkId);
    const sockets = fallbackResolver?.inherit(sandbox.id, kernel.netnsPath(sandbox.netns));
    if (!sockets) {
      await this.start(sandbox);
      return true;
    }
    const server = this.#create(sandbox);
    this.#inherited.set(server, sockets);
    sandbox.resolver = { server, udpPort: sockets.udp.port, tcpPort: sockets.tcp.port };
    return false;
  }

  stop(sandbox: Sandbox): void {
    if (!sandbox.resolver) return;
    sandbox.resolver.server.stop();
    sandbox.resolver = undefined;
    this.#components.fallbackResolver?.containersChanged();
  }

  /** Replaces the fallback resolver. Call when all containers are adopted, so that no name is missing. */
  async takeOver(): Promise<void> {
    const { names, overlays, sandboxes, fallbackResolver } = this.#components;
    if (!fallbackResolver) return;
    names.setStacks(fallbackResolver.lastKnownStacks());
    const sole = fallbackResolver.lastKnownSoleReplicas();
    names.setSoleReplicas(
      [...sandboxes()].flatMap(({ id, taskId }) => (sole.has(id) ? taskId : [])),
    );
    for (const network of fallbackResolver.lastKnownNames()) {
      if (overlays.get(network.id)) await names.ofOverlay(network).restore(network.groups);
    }
    for (const [server, sockets] of this.#inherited) await server.start(sockets);
    this.#inherited.clear();
    fallbackResolver.start({ resolvers: () => this.#held(), names: () => names.snapshot() });
    this.#expireLastKnown();
  }

  /** Stops all resolvers, once the fallback resolver answers in their place. */
  async handOver(): Promise<void> {
    const { sandboxes, fallbackResolver } = this.#components;
    this.#expiry?.cancel();
    await fallbackResolver?.handOver();
    const servers = [...sandboxes()].flatMap(({ resolver }) => resolver?.server ?? []);
    await Promise.all(servers.map((server) => (fallbackResolver ? server.drain() : server.stop())));
  }

  #create(sandbox: Sandbox): Resolver {
    const { hostResolvConf, names, fallbackResolver } = this.#components;
    const view = viewOf(() => askerOf(sandbox), names.sourceFor(sandbox), hostResolvConf);
    const journal = (query: PendingQuery) => fallbackResolver?.journal(query);
    return new Resolver(
      { ...this.#components, journal },
      { containerId: sandbox.id, netns: sandbox.netns, view },
    );
  }

  #held(): HeldResolver[] {
    return [...this.#components.sandboxes()].flatMap((sandbox) => {
      const sockets = sandbox.resolver?.server.sockets;
      return sockets ? [{ containerId: sandbox.id, sockets, asker: askerOf(sandbox) }] : [];
    });
  }

  /** Repeats until no overlay has names of the previous daemon. */
  #expireLastKnown(): void {
    const { clock, gossip, names, overlays, records, fallbackResolver } = this.#components;
    const pending = overlays
      .list()
      .filter(({ network }) => !network.ingress && names.ofOverlay(network).hasLastKnown);
    if (pending.length === 0) return;
    const silent = new Set(gossip.members().flatMap(({ alive, nodeId }) => (alive ? [] : nodeId)));
    for (const { network, settled } of pending) {
      const heard = new Set(records.of(network.id).peerNodes().keys());
      const progress = { now: clock.monotonic(), isSynced: settled, silent, heard };
      if (names.ofOverlay(network).expire(progress)) fallbackResolver?.namesChanged();
    }
    const delay = untilNextTick(clock, EXPIRY_CHECK_MS);
    this.#expiry = clock.setTimer(delay, () => this.#expireLastKnown());
  }
}
