import { copiesOf as copiesOfData, type Datasets, hostsOf } from './datasets.ts';
import type { Copy } from './driver.ts';
import { contains, forkNumber } from './forks.ts';
import type { Rewinds } from './rewinds.ts';
import type { Operation } from './steps.ts';

/** `wait` if the remedy would give up or overwrite data; undefined if the disks do not confirm the message. */
export type Response = Operation | 'wait' | undefined;

/** How often a home may still be reported as behind after its promotion or restore, until the user adopts it. */
const POLLS_BEFORE_ADOPTION = 8;

/** Judges the message of a wait or a refusal, which must name the volume and the remedy. */
export class Responses {
  readonly #datasets: Datasets;
  readonly #rewinds: Rewinds;
  /** A recovered manager may know nothing of a move that its loss interrupted. */
  #moves: 'none' | 'known' | 'forgotten' = 'none';
  #hasHostLeft = false;
  #hasLostCluster = false;
  #hasRecovered = false;
  /** By volume name: how often its home was reported as behind. */
  readonly #behind = new Map<string, number>();

  constructor(datasets: Datasets, rewinds: Rewinds) {
    this.#datasets = datasets;
    this.#rewinds = rewinds;
  }

  onRequest({ kind }: Operation): void {
    this.#hasHostLeft ||= kind === 'leave';
    this.#hasLostCluster ||= kind === 'disaster';
    this.#hasRecovered ||= kind === 'recover';
    if ((kind === 'move' || kind === 'drain') && this.#moves === 'none') this.#moves = 'known';
    if (kind === 'recover' && this.#moves === 'known') this.#moves = 'forgotten';
  }

  to(message: string, volumes: readonly string[], all: readonly Copy[]): Response {
    const datasets = this.#datasets;
    // The task's other volumes are listed last, and are not what the remedy is about.
    const subject = message.replace(/; the task also needs .* from there/, '');
    const named = volumes.filter((volume) => subject.includes(volume));
    if (message.includes('is behind')) return this.#toBehind(message, named, all);
    const copies = all.filter(({ kind }) => kind === 'volume');
    const copiesOf = (volume: string) => copies.filter((copy) => copy.volume === volume);
    const wasGivenUp = (volume: string) => datasets.named(volume).some((one) => one.isGivenUp);
    const isAmbiguous = (volume: string) =>
      new Set(copiesOf(volume).map(({ origin, host }) => origin || host)).size > 1 ||
      (message.includes('replaced by other data') && wasGivenUp(volume)) ||
      // Recovered managers may have missed the removal of the volume's predecessor.
      (this.#hasRecovered && message.includes('use another copy') && wasGivenUp(volume)) ||
      this.#rewinds.volumes.has(volume) ||
      (this.#hasRecovered && message.includes('lost with the former cluster')) ||
      (this.#moves === 'forgotten' && message.includes('move whose outcome is unknown'));
    // `why` offers to adopt the known copy once that node has been down for long.
    const unheard = /(\S+) may have a newer copy on .*: start the node/.exec(message)?.[1];
    const asksForDecision = unheard ?? /volume (release|adopt)|which is down/.test(message);
    if (asksForDecision && named.some((one) => this.#isGone(one, copies))) return 'wait';
    const lost = this.#unrestorableCopy(message, named, all);
    if (lost) return { kind: 'release', copy: lost };
    // A manager must assume that a task has written, if its node left before reporting on it.
    const [, unused = '', node] =
      /([\w./-]+) is on (\S+), which (?:is down|was removed)/.exec(message) ?? [];
    // The message offers a release only for a removed node, but the user knows that the host has left.
    const copy = /volume release ([^/]+\/[\w./-]+)/.exec(message)?.[1] ?? `${node}/${unused}`;
    if (
      named.includes(unused) &&
      !datasets.pinned.has(unused) &&
      !datasets.named(unused).some(({ isPrepared }) => isPrepared) &&
      this.#hasHostLeft
    ) {
      return { kind: 'release', copy };
    }
    const volume = /volume adopt [^/]+\/([\w./-]+)/.exec(message)?.[1] ?? unheard ?? '';
    if (named.includes(volume) && isAmbiguous(volume)) {
      const data = datasets.current(volume);
      const isLost = !data || data.isGivenUp;
      // An import or a restore may have replaced the data with a fork that no task has opened yet.
      const isFork = ({ origin }: Copy) => forkNumber(origin) > forkNumber(data?.origin ?? '');
      const other = copiesOf(volume).find((copy) => isLost || isFork(copy));
      const [host = other?.host] = data ? hostsOf(data, copies) : [];
      return host ? { kind: 'adopt', volume, host } : undefined;
    }
    const hosts = new Set(named.flatMap(copiesOf).map(({ host }) => host));
    return message.includes('volume move') && named.length > 1 && hosts.size > 1
      ? 'wait'
      : undefined;
  }

  /** Whether the user has deleted or lost the data that the volume's tasks wait for. */
  #isGone(volume: string, copies: readonly Copy[]): boolean {
    const pinned = this.#datasets.pinned.get(volume);
    if (pinned) return pinned.isGivenUp && hostsOf({ ...pinned, length: 0 }, copies).length === 0;
    const all = this.#datasets.named(volume);
    // A volume that tasks have only read has no dataset.
    const wasHit = this.#hasLostCluster || this.#rewinds.volumes.has(volume);
    return all.some(({ isGivenUp }) => isGivenUp) || (wasHit && all.length === 0);
  }

  /** A lost copy of which no backup exists, such as that of a further replica. Only its release ends the wait. */
  #unrestorableCopy(
    message: string,
    named: readonly string[],
    copies: readonly Copy[],
  ): string | undefined {
    const [, host, volume = ''] = /volume release lost-(n\d)\/([\w./-]+)/.exec(message) ?? [];
    if (!this.#hasLostCluster || !named.includes(volume)) return undefined;
    const lost = this.#datasets
      .named(volume)
      .findLast((data) => data.host === host && data.isGivenUp);
    const isGone = lost && copiesOfData(lost, copies).length === 0;
    return isGone ? `lost-${host}/${volume}` : undefined;
  }

  /** The message must offer both ways out, if there is a newer copy. The user tries that first. */
  #toBehind(message: string, named: readonly string[], copies: readonly Copy[]): Response {
    const [, node = '', volume = ''] =
      /is behind.*?swarmctl volume adopt (n\d|worker-\d)[^/]*\/([\w.-]*\w)/.exec(message) ?? [];
    if (!named.includes(volume) || !this.#rewinds.volumes.has(volume)) return undefined;
    const host = node.replace('worker-', 'n');
    const command = ['volume promote', 'backup restore'].find((one) =>
      message.includes(`swarmctl ${one} ${volume}`),
    );
    if (!command) {
      // Recovered managers may know nothing of the policy.
      const isOmitted = !this.#hasRecovered && hasNewerSnapshot(host, volume, copies);
      return isOmitted ? undefined : { kind: 'adopt', volume, host };
    }
    const polls = this.#behind.get(volume) ?? 0;
    this.#behind.set(volume, polls + 1);
    if (polls === 0)
      return { kind: command === 'volume promote' ? 'promote' : 'restore-volume', volume };
    if (polls < POLLS_BEFORE_ADOPTION) return undefined;
    return { kind: 'adopt', volume, host };
  }
}

function hasNewerSnapshot(host: string, volume: string, copies: readonly Copy[]): boolean {
  const own = copies.filter((copy) => copy.volume === volume);
  const home = own.find((copy) => copy.kind === 'volume' && copy.host === host);
  return own.some(
    (copy) => copy.kind !== 'volume' && copy.origin === home?.origin && !contains(home, copy),
  );
}
