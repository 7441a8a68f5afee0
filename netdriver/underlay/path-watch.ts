import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { type Random, shuffled } from '../../common/base/random.ts';
import { FINDING_LIMITS } from '../../common/limits/findings.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { NetworkPaths, PathCheck, ProbeResult } from '../base/types.ts';
import { BlackHoles, type Measurement } from './black-holes.ts';
import type { PathRoutes } from './path-routes.ts';

/** Between two rounds of probes. The first ones come at different moments. */
const LOOK_MS = 60_000;
/** Between two looks, if the first outlasted its round. */
const REST_MS = 5_000;
const FIRST_MS = 10_000;
/** Between two full measurements of a path whose probes pass. */
const AGAIN_MS = 12 * 60 * 60 * 1000;
/** Between two probes above a lowered MTU. Each lifts the limit for a second or two. */
const HEAL_MS = 2 * LOOK_MS;
/** Each rewrites the state file twice. */
const HEALS_MAX = 16;
/** Two measurements that differ by more tell of lost packets, and not of a limit. */
const AGREEMENT = 16;
/** The least MTU that is set: what every IPv6 path carries. */
const LEAST = 1_280;
/** What every IPv4 host accepts. A lower result is packet loss. */
const PLAUSIBLE = 576;

/** An overlay that is on this node, and the nodes that have it too. */
export interface SharedOverlay {
  readonly networkId: string;
  /** Bytes of its largest packet between the nodes. */
  readonly outerMtu: number;
  /** Addresses of the tunnel by node. */
  readonly peers: ReadonlyMap<string, string>;
  /** The peers with which containers may exchange traffic. */
  readonly activePeers: () => Iterable<string>;
}

export interface PathWatchComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly routes: Pick<PathRoutes, 'mtuTo' | 'set'>;
  readonly shared: () => readonly SharedOverlay[];
  /** Sends packets through a network to some of its nodes. */
  readonly check: (
    networkId: string,
    only: ReadonlySet<string>,
  ) => Promise<Pick<NetworkPaths, 'mtu' | 'overhead' | 'ways'> | undefined>;
  /** Sends one full-size packet to each. */
  readonly probe: (
    networkId: string,
    only: ReadonlySet<string>,
  ) => Promise<ReadonlyMap<string, ProbeResult>>;
}

interface Measured {
  readonly address: string;
  readonly outerMtu: number;
  readonly at: number;
  readonly losesTcp: boolean;
  probedAt: number;
  /** When to probe above its limit next, if it has one. */
  healAt: number;
}

/**
 * Keeps the path MTU to other nodes. It measures a path that is new or loses a full-size probe, and
 * each path twice a day. See docs/internals/data-plane.md.
 */
export class PathWatch implements Startable {
  readonly #components: PathWatchComponents;
  readonly #loop: TriggerLoop;
  #first: Timer | undefined;
  readonly #measured = new Map<string, Measured>();
  readonly #holes = new BlackHoles();
  #nextRoundAt = -Infinity;

  constructor(components: PathWatchComponents) {
    this.#components = components;
    this.#loop = new TriggerLoop(components, {
      act: async (signal) => {
        await this.look(signal);
        this.#loop.fireIn(Math.max(this.#nextRoundAt - components.clock.monotonic(), REST_MS));
      },
      retryMs: LOOK_MS,
      onFailure: (error) =>
        components.logger.warn(
          { err: errorMessage(error) },
          'cannot probe the paths to other nodes',
        ),
    });
  }

  async start(): Promise<void> {
    const { clock, random } = this.#components;
    this.#first = clock.setTimer(FIRST_MS * (1 + random.float()), () => void this.#loop.start());
  }

  stop(): Promise<void> {
    this.#first?.cancel();
    return this.#loop.stop();
  }

  /** Takes the result of a full-size probe, also one that another component sent. */
  observe(nodeId: string, result: ProbeResult): void {
    if (this.#holes.observe(nodeId, result, this.#components.clock.monotonic())) this.#loop.fire();
  }

  blackHoles(): { nodeId: string; mtu: number }[] {
    return this.#holes.confirmed();
  }

  warnings(): string[] {
    const checksums = [...this.#measured.values()]
      .filter(({ losesTcp }) => losesTcp)
      .map(
        ({ address }) =>
          `Overlay TCP traffic to the node at ${address} is dropped, but pings pass: NIC offload ` +
          'corrupts checksums. Disable checksum offload on both hosts: ethtool -K DEVICE tx off',
      );
    const holes = this.blackHoles().map(
      ({ nodeId, mtu }) =>
        `Packets over ${mtu} bytes to or from the node at ${this.#measured.get(nodeId)?.address} are dropped. See "swarmctl why".`,
    );
    return [...checksums, ...holes];
  }

  async look(signal?: AbortSignal): Promise<void> {
    // A path is probed once, through the overlay with the largest packets.
    const networks = this.#components.shared().toSorted((a, b) => b.outerMtu - a.outerMtu);
    const now = this.#components.clock.monotonic();
    if (now >= this.#nextRoundAt) {
      this.#nextRoundAt = now + LOOK_MS;
      this.#forgetOthers(networks);
      await this.#probeRound(networks);
      await this.#liftHealed(networks);
    }
    for (const network of networks) {
      if (signal?.aborted) return;
      const due = new Map(
        [...network.peers].filter(([id, address]) => this.#isDue(id, address, network)),
      );
      if (due.size > 0) await this.#measure(network, due);
    }
  }

  #forgetOthers(networks: readonly SharedOverlay[]): void {
    for (const id of this.#measured.keys()) {
      if (networks.some(({ peers }) => peers.has(id))) continue;
      this.#measured.delete(id);
      this.#holes.forget(id);
    }
  }

  /** Probes the black holes, and the paths in use that have waited longest. */
  async #probeRound(networks: readonly SharedOverlay[]): Promise<void> {
    const { clock, probe, random } = this.#components;
    const holes = this.#holes.nodeIds();
    const active = new Set(networks.flatMap((network) => [...network.activePeers()]));
    const probedAt = (id: string): number => this.#measured.get(id)?.probedAt ?? 0;
    // Shuffled, so that the nodes do not all probe the same peers at once.
    const waiting = shuffled(random, [...active]).sort((a, b) => probedAt(a) - probedAt(b));
    const chosen = [...new Set([...holes, ...waiting])]
      .filter((id) => this.#measured.has(id))
      .slice(0, FINDING_LIMITS.mtuProbes.max);
    for (const id of chosen) (this.#measured.get(id) as Measured).probedAt = clock.monotonic();
    for (const [{ networkId }, ids] of byNetwork(networks, chosen)) {
      for (const [id, result] of await probe(networkId, ids))
        this.#holes.observe(id, result, clock.monotonic());
    }
  }

  /** Removes the limits of the paths that carry full-size packets again. */
  async #liftHealed(networks: readonly SharedOverlay[]): Promise<void> {
    const { clock, logger, probe, routes } = this.#components;
    const now = clock.monotonic();
    const due = [...this.#measured]
      .filter(([, { address, healAt }]) => healAt <= now && routes.mtuTo(address))
      .sort(([, a], [, b]) => a.healAt - b.healAt)
      .slice(0, HEALS_MAX)
      .map(([id]) => id);
    for (const [{ networkId }, ids] of byNetwork(networks, due)) {
      const paths = [...ids].map((id) => {
        const measured = this.#measured.get(id) as Measured;
        measured.healAt = now + HEAL_MS;
        return { id, address: measured.address, mtu: routes.mtuTo(measured.address) };
      });
      let results: ReadonlyMap<string, ProbeResult> = new Map();
      try {
        for (const { address } of paths) await routes.set(address, undefined);
        results = await probe(networkId, ids);
      } finally {
        for (const { id, address, mtu } of paths) {
          if (results.get(id) !== 'passes') await routes.set(address, mtu);
          else logger.info({ node: address }, 'large packets pass again: restored the path MTU');
        }
      }
    }
  }

  #isDue(nodeId: string, address: string, { outerMtu }: SharedOverlay): boolean {
    const last = this.#measured.get(nodeId);
    if (last?.address !== address || last.outerMtu < outerMtu) return true;
    if (this.#holes.isSuspect(nodeId)) return true;
    // A warning is to end soon after its cause.
    return this.#components.clock.monotonic() - last.at >= (last.losesTcp ? LOOK_MS : AGAIN_MS);
  }

  /** Measures with the current limit in place, so it can only lower one. */
  async #measure(network: SharedOverlay, due: ReadonlyMap<string, string>): Promise<void> {
    const { check, clock } = this.#components;
    const first = await check(network.networkId, new Set(due.keys()));
    const { mtu = 0, overhead = 0, ways = [] } = first ?? {};
    const narrow = ways.filter(({ largest = mtu }) => largest < mtu).map(({ nodeId }) => nodeId);
    const second = narrow.length > 0 ? await check(network.networkId, new Set(narrow)) : undefined;
    for (const [id, address] of due) {
      const find = (all: readonly PathCheck[] = []) => all.find(({ nodeId }) => nodeId === id);
      const [check, again] = [find(ways), find(second?.ways)];
      const limit = limitOf(check, again ?? check, mtu);
      const at = clock.monotonic();
      if (limit === undefined) this.#holes.measured(id, { outcome: 'unknown' }, at);
      if (limit === undefined) continue;
      const outer = Math.floor((limit + overhead) / 4) * 4;
      const outcome = limit === 0 ? 'wide' : await this.#restrict(address, outer);
      this.#holes.measured(id, { outcome, mtu: outer }, at);
      const { outerMtu } = network;
      const losesTcp = check?.losesTcp ?? false;
      // A limit from the previous run is checked at the next round.
      const healAt = outcome === 'lowered' ? at + HEAL_MS : (this.#measured.get(id)?.healAt ?? at);
      this.#measured.set(id, { address, outerMtu, at, losesTcp, probedAt: at, healAt });
    }
  }

  async #restrict(address: string, measured: number): Promise<Measurement['outcome']> {
    const { logger, routes } = this.#components;
    // Measurements fall a little short, also of a path with exactly the least MTU.
    const mtu = measured >= LEAST - AGREEMENT ? Math.max(measured, LEAST) : measured;
    const before = routes.mtuTo(address) ?? Infinity;
    if (mtu >= before - AGREEMENT) return 'unchanged';
    const details = { node: address, mtu };
    if (mtu >= LEAST && (await routes.set(address, mtu))) {
      // Without a route, the device has that MTU already: the peer's packets are the large ones.
      if (!routes.mtuTo(address)) return 'unchanged';
      logger.info(details, 'large packets are dropped on the path to a node: lowered the path MTU');
      return 'lowered';
    }
    logger.warn(
      details,
      'large packets are dropped on the path to a node: cannot lower the path MTU, as it is too low or has a custom route',
    );
    return 'stuck';
  }
}

/** Assigns each node to the first of `networks` that it has. */
function* byNetwork(
  networks: readonly SharedOverlay[],
  nodeIds: readonly string[],
): Generator<[SharedOverlay, Set<string>]> {
  const left = new Set(nodeIds);
  for (const network of networks) {
    const ids = [...left].filter((id) => network.peers.has(id));
    for (const id of ids) left.delete(id);
    if (ids.length > 0) yield [network, new Set(ids)];
  }
}

/** Bytes; 0 without a limit, undefined while nobody can tell. */
function limitOf(
  check: PathCheck | undefined,
  again: PathCheck | undefined,
  mtu: number,
): number | undefined {
  if (check?.largest === undefined || again?.largest === undefined) return undefined;
  if (check.largest >= mtu) return 0;
  const isSame = Math.abs(check.largest - again.largest) <= AGREEMENT;
  return isSame && check.largest >= PLAUSIBLE ? Math.min(check.largest, again.largest) : undefined;
}
