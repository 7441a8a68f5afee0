import type { Clock } from '../../../../common/async/clock.ts';

/** Where a node is to take a blob from that is no member. */
export const REGISTRY = 'registry';

/** What a node tells of its download of a blob. */
export interface DownloadReport {
  /** `keyOf` the blob. */
  readonly key: string;
  /** All before this byte is there. */
  readonly at: number;
  /** Bytes that are missing. */
  readonly left: number;
  readonly whole: boolean;
  /** Whether it has had to wait for more in most of its time, and was not busy with what came. */
  readonly waits: boolean;
  /** For how long nothing has come. */
  readonly idleMs: number;
  /** Whether the node can ask a registry for it. */
  readonly registry: boolean;
  /** Members that have all of it, as this node has found. */
  readonly holders: readonly string[];
  /** Those from which it did not come. */
  readonly failed: readonly string[];
}

interface Loader {
  at: number;
  whole: boolean;
  from: string | undefined;
  heardAt: number;
  /** Bytes in a millisecond; undefined until it has told something twice. */
  speed: number | undefined;
  waits: boolean;
  /** Since when it has been at the same byte, or takes it from the same source. */
  stillSince: number;
}

type Loaders = ReadonlyMap<string, Loader>;

/** Downloads tell of themselves every second. */
const REPORT_TIMEOUT_MS = 5_000;
/** After this long without a byte from the registry another node tries it as well. */
const STUCK_MS = 2_000;
const MOMENT_MS = 1_000;
/** A node that has the next byte and does not send it for so long does not send it at all. */
const SEND_TIMEOUT_MS = 4_000;
/** A node that has a blob may have removed it: then the one that asks it says so. */
const KEPT_MS = 24 * 3600 * 1000;
/** A registry that needs no longer for the rest is not slower than a way through other nodes. */
const QUICK_MS = 3_000;
/** How many take a blob from the same node while there are others. */
const FOLLOWERS = 2;
const BLOBS_MAX = 10_000;

/**
 * Tells each node that wants a blob where to take it from. All ask the registry when it is fast; else one
 * of them does, and the others form a tree below it while the blob comes. Some member does this for each blob; when it is
 * lost, the next one learns what there is from the downloads that go on.
 */
export class Tracker {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #blobs = new Map<string, Map<string, Loader>>();

  constructor(components: { clock: Pick<Clock, 'monotonic'> }) {
    this.#clock = components.clock;
  }

  /** A node id, `REGISTRY`, or undefined when nobody is known to have it. */
  turn(nodeId: string, turn: DownloadReport): string | undefined {
    const now = this.#clock.monotonic();
    const loaders = this.#loadersOf(turn.key, now);
    for (const holder of turn.holders) {
      if (holder !== nodeId) loaders.set(holder, newLoader({ at: 0, whole: true }, now));
    }
    for (const failed of turn.failed) if (loaders.get(failed)?.whole) loaders.delete(failed);
    const known = loaders.get(nodeId);
    const loader = known ?? newLoader(turn, now);
    loaders.set(nodeId, loader);
    if (turn.at !== loader.at) loader.stillSince = now;
    const speed = known && Math.max(0, turn.at - loader.at) / Math.max(1, now - loader.heardAt);
    const { at, waits, whole } = turn;
    Object.assign(loader, { at, waits, whole, heardAt: now, speed });
    const from = turn.whole ? undefined : this.#choose(nodeId, turn, loaders);
    if (from !== loader.from) loader.stillSince = now;
    loader.from = from;
    return from;
  }

  #choose(nodeId: string, turn: DownloadReport, loaders: Loaders): string | undefined {
    const before = loaders.get(nodeId)?.from;
    const now = this.#clock.monotonic();
    if (isQuick(nodeId, turn, loaders)) return REGISTRY;
    const choices = [...loaders].flatMap(([id, loader]) => {
      if (id === nodeId || turn.failed.includes(id)) return [];
      const hasNext = loader.whole || loader.at > turn.at;
      if (id === before && hasNext && turn.idleMs > SEND_TIMEOUT_MS) return [];
      // Who reads from the registry, slowly or not, goes on until somebody has as much.
      const ahead = before === REGISTRY ? 0 : MOMENT_MS;
      const willHaveNext = id === before || positionOf(loader, now + ahead) >= turn.at;
      if (!hasNext && !willHaveNext) return [];
      const depth = depthOf(id, { nodeId, loaders });
      if (depth === undefined) return [];
      const followers = [...loaders].filter(([other, one]) => other !== nodeId && one.from === id);
      const isFull = followers.length >= FOLLOWERS;
      return [{ id, rank: [isFull ? 1 : 0, depth, followers.length] as const }];
    });
    if (choices.some(({ id }) => id === before)) return before;
    const [best] = choices.sort(({ rank: a }, { rank: b }) => {
      return a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
    });
    return best?.id ?? (turn.registry ? REGISTRY : undefined);
  }

  #loadersOf(key: string, now: number): Map<string, Loader> {
    const loaders = this.#blobs.get(key) ?? new Map<string, Loader>();
    for (const [id, { heardAt, whole }] of loaders) {
      if (now - heardAt > (whole ? KEPT_MS : REPORT_TIMEOUT_MS)) loaders.delete(id);
    }
    // The one that was asked for last is the last to be forgotten.
    this.#blobs.delete(key);
    this.#blobs.set(key, loaders);
    const [oldest] = this.#blobs.keys();
    if (this.#blobs.size > BLOBS_MAX && oldest !== undefined) this.#blobs.delete(oldest);
    return loaders;
  }
}

/**
 * Whether a node has it from the registry as soon as from others: the rest takes a moment, or the node is
 * busier with what comes than it waits for it. Who begins finds out, unless those that ask the registry now
 * find it slow, or nobody knows and a node has all of it.
 */
function isQuick(
  nodeId: string,
  { at, left, registry }: DownloadReport,
  loaders: Loaders,
): boolean {
  if (!registry) return false;
  const isInTime = (loader: Loader) => {
    const { speed, waits } = loader;
    if (isStuck(loader)) return false;
    return !waits || speed === undefined || left <= speed * QUICK_MS;
  };
  const self = loaders.get(nodeId);
  if (self?.from === REGISTRY) return isInTime(self);
  if (at > 0 || self?.from !== undefined) return false;
  const others = [...loaders.values()];
  const readers = others.filter(({ from }) => from === REGISTRY);
  if (!readers.every(isInTime)) return false;
  return readers.some(({ speed }) => speed !== undefined) || !others.some(({ whole }) => whole);
}

/** What it told last may be a second old. */
function positionOf({ at, heardAt, speed = 0 }: Loader, when: number): number {
  return at + speed * (when - heardAt);
}

/** Through how many nodes a byte comes to `id`; undefined when none comes, or only through `nodeId`. */
function depthOf(
  id: string,
  { nodeId, loaders }: { nodeId: string; loaders: Loaders },
): number | undefined {
  let current = id;
  for (let depth = 0; depth <= loaders.size; depth++) {
    const loader = loaders.get(current);
    if (!loader || current === nodeId) return undefined;
    const { from, whole } = loader;
    if (whole) return depth;
    if (from === undefined) return undefined;
    if (from === REGISTRY) return isStuck(loader) ? undefined : depth + 1;
    current = from;
  }
  return undefined;
}

/** By what it has told: a late message is no sign of a slow registry. */
function isStuck({ heardAt, stillSince }: Loader): boolean {
  return heardAt - stillSince > STUCK_MS;
}

function newLoader({ at, whole }: Pick<Loader, 'at' | 'whole'>, now: number): Loader {
  const unknown = { from: undefined, speed: undefined, waits: false };
  return { at, whole, ...unknown, heardAt: now, stillSince: now };
}
