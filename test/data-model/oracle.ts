import type { Access, Accessor, BeginAccess, Copy } from './driver.ts';
import { forkNumber, isCopyOf } from './forks.ts';
import { type Operation, type Order, SLOT_TEMPLATE, type Workload } from './steps.ts';
import { WORKLOADS } from './workloads.ts';

export type Check = 'lost write' | 'two writers' | 'deleted' | 'stuck';

export class DataViolation extends Error {
  readonly check: Check;

  constructor(check: Check, message: string) {
    super(`${check}: ${message}`);
    this.check = check;
  }
}

/** The data that grew from one first write, wherever its copies are. */
interface Dataset {
  readonly volume: string;
  readonly origin: string;
  /** Of the log, at the last acknowledged write. */
  length: number;
  host: string;
  /** In the order of their first writes. */
  readonly writers: Accessor[];
  /** It existed before any service asked for its name. Later data may race with a task's placement. */
  isPrepared: boolean;
  isUsedByTask: boolean;
  /** A user has deleted a complete copy on purpose. */
  isGivenUp: boolean;
}

/**
 * Judges a cluster by its users' requests, its containers' accesses and its disks alone:
 *
 * - `lost write`: a container sees every acknowledged write to its data, or does not run;
 * - `two writers`: writers overlap only where the spec asks for both;
 * - `deleted`: nothing deletes a current copy unless a user named it.
 */
export class Oracle {
  readonly #datasets: Dataset[] = [];
  /** By volume name: the data that its pinned tasks have used. */
  readonly #pinned = new Map<string, Dataset>();
  /** Pairs of services that one stack file has listed together. */
  readonly #pairs = new Set<string>();
  readonly #requested = new Set<string>();
  readonly #startsFirst = new Set<string>();
  /** `service.slot` of the tasks that accessed a volume since this set was last cleared. */
  readonly active = new Set<string>();
  /** A recovered manager may know nothing of a move that its loss interrupted. */
  #moves: 'none' | 'known' | 'forgotten' = 'none';
  #hasHostLeft = false;
  /** By volume name: the latest fork on any disk, and the latest at the last access of a pinned task. */
  readonly #latestFork = new Map<string, number>();
  readonly #decidedFork = new Map<string, number>();
  accesses = 0;
  /** The first one. */
  violation: DataViolation | undefined;

  readonly begin: BeginAccess = () => {
    const acknowledged = this.#lengths();
    return (access) => this.#onAccess(access, acknowledged);
  };

  /** Before the cluster gets the request. */
  onRequest(operation: Operation): void {
    this.#hasHostLeft ||= operation.kind === 'leave';
    const mayMove = operation.kind === 'move' || operation.kind === 'drain';
    if (mayMove && this.#moves === 'none') this.#moves = 'known';
    if (operation.kind === 'recover' && this.#moves === 'known') this.#moves = 'forgotten';
    if (operation.kind === 'update' && operation.order === 'start-first') {
      this.#startsFirst.add(operation.service);
    }
    if (operation.kind === 'create') this.#noteServices([operation.workload], 'stop-first');
    if ('file' in operation) this.#noteServices(operation.file.services, operation.file.order);
  }

  /** After the cluster has accepted the request. `before`: the disks at the time of the request. */
  onAccepted(operation: Operation, before: readonly Copy[]): void {
    if (operation.kind !== 'remove-volume' && operation.kind !== 'prune') return;
    for (const data of this.#datasets) {
      const isMeant = 'volume' in operation ? data.volume === operation.volume : !data.isUsedByTask;
      const isLaterFork = ({ host, volume, origin }: Copy) =>
        host === operation.host &&
        volume === data.volume &&
        forkNumber(origin) > forkNumber(data.origin);
      const hasData = hostsOf(data, before).includes(operation.host) || before.some(isLaterFork);
      if (!isMeant || !hasData) continue;
      data.isGivenUp = true;
      if (this.#pinned.get(data.volume) === data) this.#pinned.delete(data.volume);
    }
  }

  async checkDisks(read: () => Promise<readonly Copy[]>): Promise<void> {
    const acknowledged = this.#lengths();
    const copies = await read();
    for (const copy of copies) this.#noteFork(copy);
    for (const [data, length] of acknowledged) {
      const { volume } = data;
      const kept = copies
        .filter((one) => isCopyOf(one.volume, volume))
        .map((one) => ({ ...one, volume }));
      if (data.isGivenUp || hostsOf({ ...data, length }, kept).length > 0) continue;
      this.#fail('deleted', `no host has the ${length} writes of ${data.host}/${data.volume}`);
    }
  }

  /** Where a volume was last accessed. */
  homeOf(volume: string): string | undefined {
    return this.#dataOf(volume)?.host;
  }

  /**
   * Judges the message of a wait or a refusal, which must name the volume and the remedy. Returns the
   * user's response if the disks confirm it, or `wait` if the remedy would give up or overwrite data.
   */
  responseTo(
    message: string,
    volumes: readonly string[],
    copies: readonly Copy[],
  ): Operation | 'wait' | undefined {
    const named = volumes.filter((volume) => message.includes(volume));
    const copiesOf = (volume: string) => copies.filter((copy) => copy.volume === volume);
    const isAmbiguous = (volume: string) =>
      new Set(copiesOf(volume).map(({ origin, host }) => origin || host)).size > 1 ||
      (message.includes('replaced by other data') &&
        this.#named(volume).some(({ isGivenUp }) => isGivenUp)) ||
      (this.#moves === 'forgotten' && message.includes('move whose outcome is unknown'));
    const isGone = (volume: string) =>
      !this.#pinned.has(volume) && this.#named(volume).some(({ isGivenUp }) => isGivenUp);
    if (/volume (release|adopt)/.test(message) && named.some(isGone)) return 'wait';
    // A manager must assume that a task has written, if its node left before reporting on it.
    const [, copy, unused = ''] =
      /which (?:is down|was removed).*?volume release ([^/]+\/([\w./-]+))/.exec(message) ?? [];
    if (
      copy &&
      named.includes(unused) &&
      !this.#pinned.has(unused) &&
      !this.#named(unused).some(({ isPrepared }) => isPrepared) &&
      this.#hasHostLeft
    ) {
      return { kind: 'release', copy };
    }
    const volume = /volume adopt [^/]+\/([\w./-]+)/.exec(message)?.[1] ?? '';
    if (named.includes(volume) && isAmbiguous(volume)) {
      const data = this.#dataOf(volume);
      const [host] = data ? hostsOf(data, copies) : copiesOf(volume).map((copy) => copy.host);
      return host ? { kind: 'adopt', volume, host } : undefined;
    }
    const hosts = new Set(named.flatMap(copiesOf).map(({ host }) => host));
    return message.includes('volume move') && named.length > 1 && hosts.size > 1
      ? 'wait'
      : undefined;
  }

  #noteServices(services: readonly Workload[], order: Order): void {
    for (const { name, mounts } of services) {
      if (order === 'start-first') this.#startsFirst.add(name);
      for (const other of services) this.#pairs.add(`${name} ${other.name}`);
      for (const { volume } of mounts) this.#requested.add(volume);
    }
  }

  #dataOf(volume: string): Dataset | undefined {
    return this.#pinned.get(volume) ?? this.#named(volume).at(-1);
  }

  #onAccess(access: Access, acknowledged: ReadonlyMap<Dataset, number>): void {
    const { by, host, volume, length, isWrite } = access;
    this.accesses++;
    this.active.add(`${by.service}.${Math.max(1, by.slot)}`);
    const data = this.#datasetOf(access);
    this.#noteFork(access);
    const isOnOldCopy = forkNumber(access.origin) < (this.#latestFork.get(volume) ?? 0);
    if (isPinned(by) && !(by.isReplaced && isOnOldCopy)) {
      this.#followFork(access, data);
      this.#checkIdentity(access, data, acknowledged);
    }
    if (!data) return;
    const [found, wanted] = [length - Number(isWrite), acknowledged.get(data) ?? 0];
    if (found < wanted) {
      const seen = `${found} of ${wanted} writes in ${host}/${volume}`;
      this.#fail('lost write', `${nameOf(by)} finds ${seen}; the last was on ${data.host}`);
    }
    data.host = host;
    data.isGivenUp = false;
    data.isUsedByTask ||= by.service !== '';
    if (!isWrite) return;
    data.length = Math.max(data.length, length);
    this.#checkOverlap(by, data);
  }

  #noteFork({ volume, origin }: Copy): void {
    this.#latestFork.set(volume, Math.max(forkNumber(origin), this.#latestFork.get(volume) ?? 0));
  }

  /** Pinned tasks may change to a promoted copy, unless they have gone on without it since it exists. */
  #followFork({ volume, origin }: Access, data: Dataset | undefined): void {
    if (data && forkNumber(origin) > (this.#decidedFork.get(volume) ?? 0)) {
      for (const each of this.#named(volume)) each.isPrepared = false;
      this.#pinned.set(volume, data);
    }
    this.#decidedFork.set(volume, this.#latestFork.get(volume) ?? 0);
  }

  /** A pinned task gets the data of its predecessors. The first one gets existing data, if there is any. */
  #checkIdentity(
    { by, host, volume }: Access,
    data: Dataset | undefined,
    acknowledged: ReadonlyMap<Dataset, number>,
  ): void {
    const pinned = this.#pinned.get(volume);
    const existing = this.#named(volume).filter((each) => acknowledged.has(each));
    const isEmpty = !data || !existing.includes(data);
    const madeByUser = existing.find(({ isGivenUp, isPrepared }) => isPrepared && !isGivenUp);
    const expected = pinned ?? (isEmpty ? madeByUser : undefined);
    if (expected && expected !== data && (data || acknowledged.has(expected))) {
      const found = `${isEmpty ? 'an empty volume' : 'other data in'} ${host}/${volume}`;
      this.#fail('lost write', `${nameOf(by)} finds ${found}; its data is on ${expected.host}`);
    }
    if (data) this.#pinned.set(volume, data);
  }

  /** A writer overlaps with every writer that has started since its own first write. */
  #checkOverlap(writer: Accessor, { writers, host, volume }: Dataset): void {
    const index = writers.findIndex(({ id }) => id === writer.id);
    if (index < 0) return void writers.push(writer);
    const other = writers.slice(index + 1).find((later) => !this.#mayOverlap(writer, later));
    if (!other) return;
    this.#fail('two writers', `${nameOf(writer)} and ${nameOf(other)} write to ${host}/${volume}`);
  }

  #mayOverlap(a: Accessor, b: Accessor): boolean {
    if (a.service === '' || b.service === '') return true;
    if (a.service !== b.service) return this.#pairs.has(`${a.service} ${b.service}`);
    return a.slot !== b.slot || (!isPinned(a) && this.#startsFirst.has(a.service));
  }

  #datasetOf({ volume, origin, host }: Access): Dataset | undefined {
    if (origin === '') return undefined;
    const known = this.#named(volume).find((data) => data.origin === origin);
    if (known) return known;
    const isPrepared = !this.#requested.has(volume.replace(/\d+/, SLOT_TEMPLATE));
    const flags = { isPrepared, isUsedByTask: false, isGivenUp: false };
    this.#datasets.push({ volume, origin, host, length: 0, writers: [], ...flags });
    return this.#datasets.at(-1);
  }

  #named(volume: string): Dataset[] {
    return this.#datasets.filter((data) => data.volume === volume);
  }

  #lengths(): Map<Dataset, number> {
    return new Map(this.#datasets.map((data) => [data, data.length]));
  }

  #fail(check: Check, message: string): void {
    this.violation ??= new DataViolation(check, message);
  }
}

/** Standalone containers, and slots that scaling adds to a plain volume name, may have copies of their own. */
function isPinned({ service, slot }: Accessor): boolean {
  const mounts = WORKLOADS.find(({ name }) => name === service)?.mounts ?? [];
  return mounts.some(({ volume }) => slot <= 1 || volume.includes(SLOT_TEMPLATE));
}

/** The hosts that have a complete copy. */
function hostsOf({ volume, origin, length }: Dataset, copies: readonly Copy[]): string[] {
  return copies
    .filter((copy) => copy.volume === volume && copy.origin === origin && copy.length >= length)
    .map(({ host }) => host);
}

function nameOf({ id, service }: Accessor): string {
  return `${service === '' ? 'container' : 'task'} ${id}`;
}
