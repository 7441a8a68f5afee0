import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import type { NetworkPaths, PathCheck } from '../types.ts';
import type { PathRoutes } from './path-routes.ts';

/** Between two looks for nodes whose way was not measured; the first ones come at different moments. */
const LOOK_MS = 60_000;
const FIRST_MS = 10_000;
/** Paths are seldom changed, and each measurement lifts the limit for a moment. */
const AGAIN_MS = 12 * 60 * 60 * 1000;
/** Two measurements that differ by more tell of lost packets, and not of a limit. */
const AGREEMENT = 16;
/** What every path of IPv6 carries. Less is no limit that somebody set. */
const LEAST = 1_280;

/** An overlay that is on this node, and the nodes that have it too. */
export interface SharedOverlay {
  readonly networkId: string;
  /** Bytes of its largest packet between the nodes. */
  readonly outerMtu: number;
  /** Addresses of the tunnel by node. */
  readonly peers: ReadonlyMap<string, string>;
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
}

interface Measured {
  readonly address: string;
  readonly outerMtu: number;
  readonly at: number;
  readonly losesTcp: boolean;
}

/** Measures the way to each node that is new or has another address, and then twice a day. */
export class PathWatch implements Startable {
  readonly #components: PathWatchComponents;
  readonly #loop: TriggerLoop;
  #first: Timer | undefined;
  readonly #measured = new Map<string, Measured>();

  constructor(components: PathWatchComponents) {
    this.#components = components;
    this.#loop = new TriggerLoop(components, {
      act: async (signal) => {
        await this.look(signal);
        this.#loop.fireIn(LOOK_MS);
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

  warnings(): string[] {
    return [...this.#measured.values()]
      .filter(({ losesTcp }) => losesTcp)
      .map(
        ({ address }) =>
          `Overlay TCP traffic to the node at ${address} is dropped, but pings pass: NIC offload ` +
          'corrupts checksums. Disable checksum offload on both hosts: ethtool -K DEVICE tx off',
      );
  }

  async look(signal?: AbortSignal): Promise<void> {
    for (const network of this.#components.shared()) {
      if (signal?.aborted) return;
      const due = new Map(
        [...network.peers].filter(([id, address]) => this.#isDue(id, address, network)),
      );
      if (due.size > 0) await this.#measure(network, due);
    }
  }

  #isDue(nodeId: string, address: string, { outerMtu }: SharedOverlay): boolean {
    const last = this.#measured.get(nodeId);
    if (last?.address !== address || last.outerMtu < outerMtu) return true;
    // A warning is to end soon after its cause.
    return this.#components.clock.monotonic() - last.at >= (last.losesTcp ? LOOK_MS : AGAIN_MS);
  }

  async #measure(network: SharedOverlay, due: ReadonlyMap<string, string>): Promise<void> {
    const { check, routes } = this.#components;
    const before = new Map([...due].map(([id, address]) => [id, routes.mtuTo(address)]));
    for (const [id, address] of due) if (before.get(id)) await routes.set(address, undefined);
    const first = await check(network.networkId, new Set(due.keys()));
    const { mtu = 0, overhead = 0, ways = [] } = first ?? {};
    const narrow = ways.filter(({ largest = mtu }) => largest < mtu).map(({ nodeId }) => nodeId);
    const second = narrow.length > 0 ? await check(network.networkId, new Set(narrow)) : undefined;
    for (const [id, address] of due) {
      const find = (all: readonly PathCheck[] = []) => all.find(({ nodeId }) => nodeId === id);
      const [check, again] = [find(ways), find(second?.ways)];
      const limit = limitOf(check, again ?? check, mtu);
      const mtuNow = limit === undefined ? before.get(id) : limit && limit + overhead;
      if (mtuNow) await this.#restrict(address, Math.floor(mtuNow / 4) * 4, before.get(id));
      if (limit === undefined) continue;
      const at = this.#components.clock.monotonic();
      const { outerMtu } = network;
      this.#measured.set(id, { address, outerMtu, at, losesTcp: check?.losesTcp ?? false });
    }
  }

  async #restrict(address: string, mtu: number, before: number | undefined): Promise<void> {
    const { logger, routes } = this.#components;
    const isSet = await routes.set(address, mtu);
    if (mtu === before) return;
    const details = { node: address, mtu };
    if (isSet)
      logger.info(details, 'large packets are dropped on the path to a node: lowered the path MTU');
    else
      logger.warn(
        details,
        'large packets are dropped on the path to a node: cannot lower the path MTU, as it has a custom route',
      );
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
  return isSame && check.largest >= LEAST ? Math.min(check.largest, again.largest) : undefined;
}
