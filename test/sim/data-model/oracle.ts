import { copiesOf, type Dataset, Datasets, hostsOf, longest } from './datasets.ts';
import { Disasters } from './disasters.ts';
import { type Access, type BeginAccess, type Copy, nameOf } from './driver.ts';
import { forkNumber } from './forks.ts';
import { Identity } from './identity.ts';
import { LastCopies } from './last-copies.ts';
import { type Response, Responses } from './responses.ts';
import { Rewinds } from './rewinds.ts';
import { isOfStack, type Operation } from './steps.ts';
import { DataViolation, type Fail } from './violation.ts';
import { Writers } from './writers.ts';

/**
 * Judges a cluster by its users' requests, its containers' accesses and its disks alone. The rules are
 * in docs/internals/simulator.md; this class passes the events to them, and judges the logs' lengths.
 */
export class Oracle {
  /** The first one. */
  violation: DataViolation | undefined;
  /** `service.slot` of the tasks that accessed a volume since this set was last cleared. */
  readonly active = new Set<string>();
  accesses = 0;
  readonly #fail: Fail = (check, message) => {
    this.violation ??= new DataViolation(check, message);
  };
  readonly #datasets = new Datasets();
  readonly #identity = new Identity(this.#datasets, this.#fail);
  readonly #writers = new Writers(this.#fail);
  readonly #lastCopies = new LastCopies(this.#fail);
  readonly #rewinds = new Rewinds(this.#datasets);
  readonly #disasters = new Disasters(this.#datasets, this.#fail);
  readonly #responses = new Responses(this.#datasets, this.#rewinds);

  readonly begin: BeginAccess = () => {
    const acknowledged = this.#datasets.lengths();
    return (access) => this.#onAccess(access, acknowledged);
  };

  /** Before the cluster gets the request. `before`: the disks at that time. */
  onRequest(operation: Operation, before: readonly Copy[] = []): void {
    for (const rule of [this.#writers, this.#rewinds, this.#responses]) rule.onRequest(operation);
    const created = operation.kind === 'create' ? [operation.workload] : [];
    for (const { mounts } of 'file' in operation ? operation.file.services : created)
      for (const { volume } of mounts) this.#datasets.requested.add(volume);
    // Nothing refuses an emptying, and a running container may write before the driver returns.
    if (operation.kind === 'empty') this.#onEmptied(volumeAt(operation, before));
  }

  /** After the cluster has accepted the request. */
  onAccepted(operation: Operation, before: readonly Copy[], after: readonly Copy[] = before): void {
    this.#writers.onAccepted(operation);
    this.#disasters.onAccepted(operation);
    this.#lastCopies.onAccepted(operation, before);
    switch (operation.kind) {
      case 'remove-volume':
      case 'prune':
        this.#onRemoved(operation, before);
        break;
      case 'down':
        this.#onDown(after);
        break;
      case 'adopt':
        this.#onAdopted(operation.volume, volumeAt(operation, before));
        break;
      case 'rewind':
        this.#lastCopies.onMishap(({ host }) => host === operation.host);
        this.#rewinds.onRewound(operation.host, before, after);
        break;
      case 'disaster':
        this.#lastCopies.onMishap(({ kind }) => kind !== 'backup');
        for (const data of this.#datasets.all) this.#datasets.giveUp(data);
    }
  }

  /** `named`: the volumes in the plan of `backup recover`, restored or not. */
  onRecoveryPlan(named: readonly string[]): void {
    this.#disasters.onRecovered(named);
  }

  /** A user has confirmed the removal of these kept copies. That never gives up the data that pinned tasks are to use. */
  onConfirmed(confirmed: readonly Copy[], after: readonly Copy[]): void {
    this.#lastCopies.onConfirmed(confirmed);
    for (const data of this.#datasets.all) {
      if (longest(copiesOf(data, confirmed)) < data.length) continue;
      const isReplaced = after.some(
        ({ kind, volume, origin }) =>
          kind === 'volume' &&
          volume === data.volume &&
          forkNumber(origin) > forkNumber(data.origin),
      );
      if (isReplaced || this.#datasets.pinned.get(data.volume) !== data) data.isGivenUp = true;
    }
  }

  /** Recovered managers do not wait for this host: it is not in their state, or a user has removed its node. */
  onUnknownHost(host: string, copies: readonly Copy[]): void {
    this.#identity.hideForks(copies.filter((copy) => copy.host === host && copy.kind === 'volume'));
  }

  /** `read` must begin after the call, since a lab's containers keep writing. `passedMs`: since the last call. */
  async checkDisks(read: () => Promise<readonly Copy[]>, passedMs = 0): Promise<readonly Copy[]> {
    const acknowledged = this.#datasets.lengths();
    const copies = await read();
    for (const copy of copies) if (copy.kind === 'volume') this.#identity.noteFork(copy);
    for (const [data, length] of acknowledged) {
      if (data.isGivenUp || longest(copiesOf(data, copies)) >= length) continue;
      this.#fail('deleted', `no host has the ${length} writes of ${data.host}/${data.volume}`);
    }
    this.#lastCopies.check(copies, passedMs);
    return copies;
  }

  /** Where a volume was last accessed. */
  homeOf(volume: string): string | undefined {
    return this.#datasets.current(volume)?.host;
  }

  /** The user's response to the message of a wait or a refusal. */
  responseTo(message: string, volumes: readonly string[], copies: readonly Copy[]): Response {
    return this.#responses.to(message, volumes, copies);
  }

  #onRemoved(operation: Extract<Operation, { host: string }>, before: readonly Copy[]): void {
    for (const data of this.#datasets.all) {
      const isMeant = 'volume' in operation ? data.volume === operation.volume : !data.isUsedByTask;
      const here = volumeAt({ host: operation.host, volume: data.volume }, before);
      const isLaterFork = forkNumber(here?.origin ?? '') > forkNumber(data.origin);
      const isBehind = here?.origin === data.origin && this.#rewinds.isBehind(data);
      const hasAll = hostsOf(data, before).includes(operation.host);
      if (!isMeant || !(hasAll || isLaterFork || isBehind)) continue;
      if (hasAll && data.host === operation.host && this.#datasets.pinned.get(data.volume) === data)
        this.#disasters.onDeleted(data.origin);
      this.#datasets.giveUp(data);
    }
  }

  /** A copy that remains may be in use, or on a host that is down: the user has given it up all the same. */
  #onDown(after: readonly Copy[]): void {
    for (const data of this.#datasets.all.filter(({ volume }) => isOfStack(volume))) {
      // The stack's prefix alone does not make a volume the stack's.
      if (!this.#datasets.isRequested(data.volume)) continue;
      if (!data.isGivenUp && copiesOf(data, after).every(({ kind }) => kind === 'backup'))
        this.#disasters.onDeleted(data.origin);
      this.#datasets.giveUp(data);
    }
  }

  #onEmptied(home: Copy | undefined): void {
    if (!home || home.length === 0) return;
    this.#lastCopies.onEmptied(home);
    const data = this.#datasets.of(home);
    if (!data || (home.length < data.length && !this.#rewinds.isBehind(data))) return;
    this.#datasets.giveUp(data);
    // An unopened fork is the home already, and its tasks will not return to their previous data.
    const pinned = this.#datasets.pinned.get(home.volume);
    if (pinned && forkNumber(home.origin) > forkNumber(pinned.origin))
      this.#datasets.pinned.delete(home.volume);
  }

  /** The user has chosen this copy, whatever it lacks. */
  #onAdopted(volume: string, copy: Copy | undefined): void {
    const data = copy && this.#datasets.of(copy);
    for (const each of this.#datasets.named(volume)) each.isPrepared = false;
    this.#identity.undecide(volume);
    if (!data) return void this.#datasets.pinned.delete(volume);
    this.#datasets.pinned.set(volume, data);
    if (copy.length < data.length) this.#rewinds.accept(data, copy.length);
  }

  #onAccess(access: Access, acknowledged: ReadonlyMap<Dataset, number>): void {
    const { by, host, volume, length, isWrite } = access;
    this.accesses++;
    if (by.job === undefined) this.active.add(`${by.service}.${Math.max(1, by.slot)}`);
    this.#lastCopies.onAccess(access);
    this.#disasters.onAccess(access);
    const data = this.#datasets.of(access);
    if (this.#rewinds.isForgotten(volume) && this.#datasets.pinned.get(volume) !== data)
      this.#datasets.pinned.delete(volume);
    this.#identity.onAccess(access, data, acknowledged);
    if (!data) return;
    const [found, wanted] = [length - Number(isWrite), acknowledged.get(data) ?? 0];
    if (found < wanted && this.#rewinds.excuses(access, data)) this.#rewinds.accept(data, found);
    else if (found < wanted) {
      const seen = `${found} of ${wanted} writes in ${host}/${volume}`;
      const rest = this.#rewinds.isBehind(data)
        ? 'a standby copy or a backup has them'
        : `the last was on ${data.host}`;
      this.#fail('lost write', `${nameOf(by)} finds ${seen}; ${rest}`);
    }
    data.host = host;
    data.isGivenUp = false;
    data.isUsedByTask ||= by.service !== '';
    if (!isWrite) return;
    data.length = Math.max(data.length, length);
    this.#writers.onWrite(by, data);
  }
}

function volumeAt({ host, volume }: { host: string; volume: string }, copies: readonly Copy[]) {
  return copies.find((one) => one.kind === 'volume' && one.host === host && one.volume === volume);
}
