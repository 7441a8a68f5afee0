import type { Startable } from '../../common/async/startable.ts';
import { PRE_START_LABEL } from '../../common/docker/api-stack.ts';
import { errorMessage, isSwarmError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import {
  StackRevision_State as RevisionState,
  type Stack,
  StackFailure,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import type { Annotations } from '../../proto/gen/swarm/types.ts';
import { isRelevantNodeChange } from '../model/relevance.ts';
import { nameOf } from '../model/specs.ts';
import { stackOf } from '../store/index-keys.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Commit, StoreChange } from '../store/types.ts';
import { type StackContext, withStackLock } from './new-revision.ts';
import { startRollback } from './operations.ts';
import { findStack, isUnderWay } from './revisions.ts';
import { collectGarbage, removeAll, removeUnused } from './rollout/cleanup.ts';
import { endRollout, Rollout } from './rollout/rollout.ts';

export interface StackReconcilerComponents extends StackContext {
  readonly logger: Logger;
}

const RETRY_MS = 1_000;

/** What the leader remembers of a stack that is under way. Times are monotonic. */
interface Active {
  readonly stack: Stack;
  readonly since: number;
  rollout?: Rollout;
  wakeAt: number;
}

/** The leader's loop that deploys, rolls back and removes stacks. It ignores the tasks of all others. */
export class StackReconciler implements Startable {
  readonly #components: StackReconcilerComponents;
  readonly #loop: StoreLoop;
  /** Both by stack name. */
  readonly #active = new Map<string, Active>();
  readonly #dirty = new Set<string>();

  constructor(components: StackReconcilerComponents) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      concerns: (commit) => this.#onCommit(commit),
      act: (signal) => this.#act(signal),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.warn(
          { err: errorMessage(error) },
          'failed to reconcile stacks, retrying',
        ),
    });
  }

  start(): Promise<void> {
    this.#markAll();
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #markAll(): void {
    this.#active.clear();
    this.#components.store.view((tx) => {
      for (const { spec } of tx.all('stack')) this.#dirty.add(nameOf(spec));
      for (const { stack } of tx.all('stackPart')) this.#dirty.add(stack);
    });
  }

  #onCommit({ changes, restored }: Commit): boolean {
    if (restored) this.#markAll();
    for (const change of changes) this.#note(change);
    return this.#dirty.size > 0;
  }

  #note(change: StoreChange): void {
    if (change.kind === 'stack') this.#dirty.add(nameOf(change.object.spec));
    else if (change.kind === 'node') {
      if (this.#active.size === 0 || !isRelevantNodeChange(change)) return;
      for (const name of this.#active.keys()) this.#touch(name, undefined);
    } else if (change.kind === 'service' || change.kind === 'task') {
      const name = stackOf(change.kind, change.object);
      if (!name) return;
      if (change.kind === 'service' && change.type === 'remove') this.#dirty.add(name);
      this.#touch(
        name,
        change.kind === 'task' ? change.object.serviceAnnotations : change.object.spec?.annotations,
      );
    }
  }

  #touch(name: string, service: Annotations | undefined): void {
    const active = this.#active.get(name);
    if (!active) return;
    active.rollout?.tracker.touch(service?.labels[PRE_START_LABEL] ?? service?.name);
    this.#dirty.add(name);
  }

  async #act(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#components;
    for (const [name, { wakeAt }] of this.#active)
      if (wakeAt <= clock.monotonic()) this.#dirty.add(name);
    const failures: unknown[] = [];
    for (const name of [...this.#dirty]) {
      if (signal.aborted) return;
      this.#dirty.delete(name);
      await withStackLock(store, async () =>
        signal.aborted ? undefined : this.#reconcile(name),
      ).catch((error) => {
        this.#active.get(name)?.rollout?.tracker.touch();
        this.#dirty.add(name);
        failures.push(error);
      });
    }
    let earliest = Infinity;
    for (const { wakeAt } of this.#active.values()) earliest = Math.min(earliest, wakeAt);
    this.#loop.fireIn(earliest - clock.monotonic());
    if (failures.length > 0) throw failures[0];
  }

  async #reconcile(name: string): Promise<void> {
    const { store, clock } = this.#components;
    const stack = store.view((tx) => findStack(tx, name));
    if (!stack || !isUnderWay(stack)) {
      this.#active.delete(name);
      return this.#tidy(name, stack);
    }
    const known = this.#active.get(name);
    const active: Active =
      known?.stack === stack ? known : { stack, since: clock.monotonic(), wakeAt: Infinity };
    this.#active.set(name, active);
    if (stack.state === State.REMOVING) {
      const timeoutAt = active.since + (stack.spec?.timeoutSeconds ?? 0) * 1_000;
      const isGone = await removeAll(store, stack, clock.monotonic() < timeoutAt);
      active.wakeAt = isGone ? Infinity : timeoutAt;
    } else if (
      stack.state === State.ROLLING_BACK &&
      stack.revisions.at(-1)?.state === RevisionState.FAILED
    ) {
      await this.#rollBack(stack);
    } else {
      active.rollout ??= new Rollout(this.#components, stack);
      active.wakeAt = await active.rollout.advance();
    }
  }

  /** `docker stack rm` removes the services and knows no stack object, which must not outlive them. */
  async #tidy(name: string, stack: Stack | undefined): Promise<void> {
    const { store } = this.#components;
    const isEmpty = store.view((tx) => tx.find('service', { stack: name }).length === 0);
    if (stack?.hadServices && isEmpty) await removeUnused(store, [{ kind: 'stack', id: stack.id }]);
    else await collectGarbage(this.#components, name, stack);
  }

  async #rollBack(stack: Stack): Promise<void> {
    const options = { dryRun: false, timeoutSeconds: stack.spec?.timeoutSeconds ?? 0 };
    try {
      await startRollback(this.#components, stack, { options, failures: stack.failures });
    } catch (error) {
      // 503: the leadership ended, and the next leader tries again.
      if (!isSwarmError(error) || error.httpStatus === 503) throw error;
      const failure = StackFailure.fromPartial({ message: `not rolled back: ${error.message}` });
      await this.#components.store.update((tx) => endRollout(tx, stack.id, failure));
    }
  }
}
