import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { Netns } from '../kernel/types.ts';
import { Reconciler, type Repair } from './reconciler.ts';

/** The maximum interval between full comparisons, even under constant change. */
const FULL_MS = 240_000;
const RETRY_MS = 1_000;

export interface NamespaceWatchComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly onRepair: (repair: Repair) => void;
}

/** A set of namespaces, and the function that repairs our state in them. */
export interface Reconciled {
  readonly namespaces: readonly Netns[];
  /** `earlier` has the repairs made so far in this pass. */
  readonly repair: (earlier: readonly Repair[], scope: Scope) => Promise<readonly Repair[]>;
}

/** What a pass compares, so that a repair can skip large state that did not change. */
export interface Scope {
  /** The periodic pass, which relies on no notification. */
  readonly isFull: boolean;
  readonly includes: (netns: Netns) => boolean;
}

export const FULL_SCOPE: Scope = { isFull: true, includes: () => true };

export interface NamespaceWatchInit {
  /** The namespaces that changed since the previous call; see `Kernel.deviceChanges`. */
  readonly changes: (namespaces: readonly Netns[]) => readonly Netns[];
  /** In the order of repair. */
  readonly guarded: () => readonly Reconciled[];
}

/**
 * Reconciles namespaces. Each is checked soon after a kernel notification, or after a repair from another
 * namespace touched it. All are checked at startup and periodically.
 */
export class NamespaceWatch implements Startable {
  readonly #components: NamespaceWatchComponents;
  readonly #init: NamespaceWatchInit;
  readonly #reconciler: Reconciler;
  readonly #changed = new Set<Netns>();
  /** Messages of failed repairs, so that each is logged once. */
  #failures = new Set<string>();
  #fullAt = Number.NEGATIVE_INFINITY;

  constructor(components: NamespaceWatchComponents, init: NamespaceWatchInit) {
    this.#components = components;
    this.#init = init;
    this.#reconciler = new Reconciler({
      ...components,
      hasNews: () => this.#hasNews(),
      compare: (signal) => this.#compare(signal),
    });
  }

  start(): Promise<void> {
    return this.#reconciler.start();
  }

  async stop(): Promise<void> {
    await this.#reconciler.stop();
    this.#init.changes([]);
  }

  /** Compares everything soon. */
  trigger(): void {
    this.#fullAt = Number.NEGATIVE_INFINITY;
    this.#reconciler.trigger();
  }

  #hasNews(): boolean {
    const { changes, guarded } = this.#init;
    const changed = changes(guarded().flatMap(({ namespaces }) => namespaces));
    for (const netns of changed) this.#changed.add(netns);
    return changed.length > 0;
  }

  async #compare(signal: AbortSignal): Promise<readonly Repair[]> {
    const due = this.#takeDue();
    const repairs: Repair[] = [];
    const includes = (netns: Netns) =>
      due.includes(netns) || repairs.some((repair) => repair.netns === netns);
    const failures = new Set<string>();
    for (const { namespaces, repair } of this.#init.guarded()) {
      if (!namespaces.some(includes)) continue;
      await nextTurn();
      if (signal.aborted) break;
      try {
        repairs.push(...(await repair(repairs, { ...due, includes })));
      } catch (error) {
        failures.add(errorMessage(error));
      }
    }
    this.#report(failures);
    return repairs;
  }

  /** Which namespaces to compare now. */
  #takeDue(): Scope {
    const now = this.#components.clock.monotonic();
    const changed = new Set(this.#changed);
    this.#changed.clear();
    if (changed.size > 0 && now - this.#fullAt < FULL_MS) {
      return { isFull: false, includes: (netns) => changed.has(netns) };
    }
    this.#fullAt = now;
    return FULL_SCOPE;
  }

  /** A failed repair does not block the others, and is retried. */
  #report(failures: Set<string>): void {
    const { logger, clock } = this.#components;
    for (const error of failures) {
      if (!this.#failures.has(error))
        logger.error({ error }, 'cannot repair the network of this node');
    }
    this.#failures = failures;
    if (failures.size > 0) clock.setTimer(RETRY_MS, () => this.trigger());
  }
}
