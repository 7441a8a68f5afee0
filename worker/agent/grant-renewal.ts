import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Random } from '../../common/base/random.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { hasOtherGrant } from './grants.ts';

/** All nodes renew within this time of a key rotation. The old key stays valid for 12 hours. */
const RENEWAL_MS = 60 * 60 * 1000;
/** The same for grants whose key is no longer accepted. */
const REPAIR_MS = 2_000;

export interface GrantRenewalComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly liveTasks: () => readonly Task[];
  /** Starts a new session, which brings new grants. */
  readonly reconnect: () => void;
}

/** Renews the tasks' grants after a key rotation, with jitter, because the leader signs each one. */
export class GrantRenewal {
  readonly #components: GrantRenewalComponents;
  /** In base64. The second one is the signing key. */
  #keys: readonly string[] = [];
  #timer: Timer | undefined;

  constructor(components: GrantRenewalComponents) {
    this.#components = components;
  }

  setKeys(keys: readonly Uint8Array[]): void {
    const { clock, random, reconnect } = this.#components;
    this.#keys = keys.map((key) => Buffer.from(key).toString('base64'));
    const withinMs = this.#dueWithinMs();
    if (withinMs === undefined || (this.#timer && withinMs === RENEWAL_MS)) return;
    this.#timer?.cancel();
    this.#timer = clock.setTimer(random.float() * withinMs, () => {
      this.#timer = undefined;
      // A session that began for another reason may have renewed them.
      if (this.#dueWithinMs() !== undefined) reconnect();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Undefined while all grants are of the signing key. */
  #dueWithinMs(): number | undefined {
    const keys = this.#keys;
    const tasks = this.#components.liveTasks();
    const isAnyOther = (known: readonly string[]) =>
      tasks.some((task) => hasOtherGrant(task, known));
    if (keys.length < 2 || !isAnyOther(keys.slice(1, 2))) return undefined;
    return isAnyOther(keys) ? REPAIR_MS : RENEWAL_MS;
  }
}
