import { PRE_START_LABEL } from '../../common/api/stacks/stack.ts';
import { isSwarmError } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import {
  StackRevision_State as RevisionState,
  Stack,
  StackFailure,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../controller/controller.ts';
import { isSameMessage } from '../model/same-message.ts';
import { nameOf } from '../model/specs/specs.ts';
import { findStack, isUnderWay } from '../model/specs/stack-content.ts';
import { isRelevantNodeChange } from '../model/tasks/relevance.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../store/types.ts';
import { type StackContext, withStackLock } from './new-revision.ts';
import { startRollback } from './operations.ts';
import { collectGarbage, removeAll, removeUnused } from './rollout/cleanup.ts';
import { endRollout, Rollout } from './rollout/rollout.ts';

export interface StackReconcilerComponents extends StackContext {
  readonly logger: Logger;
}

/** What the leader remembers of a stack that is under way. Times are monotonic. */
interface Active {
  readonly stack: Stack;
  readonly since: number;
  rollout?: Rollout;
}

/** Deploys, rolls back and removes stacks. Keys are names, because parts can outlive their stack. */
export class StackReconciler implements Controller {
  readonly name = 'stacks';
  /** A request then waits for the stack lock behind one stack, not behind all. */
  readonly isSerial = true;
  readonly #components: StackReconcilerComponents;
  /** By stack name. */
  readonly #active = new Map<string, Active>();

  constructor(components: StackReconcilerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    this.#active.clear();
    return keysFor('stack', [
      ...Array.from(tx.all('stack'), ({ spec }) => nameOf(spec)),
      ...Array.from(tx.all('stackPart'), ({ stack }) => stack),
    ]);
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind === 'stack') return keysFor('stack', [nameOf(change.object.spec)]);
    if (change.kind === 'node' && this.#active.size > 0 && isRelevantNodeChange(change)) {
      for (const { rollout } of this.#active.values()) rollout?.tracker.touch();
      return keysFor('stack', this.#active.keys());
    }
    if (change.kind !== 'service' && change.kind !== 'task') return [];
    const name = stackOf(change.kind, change.object);
    if (!name) return [];
    const active = this.#active.get(name);
    const service =
      change.kind === 'task' ? change.object.serviceAnnotations : change.object.spec?.annotations;
    active?.rollout?.tracker.touch(service?.labels[PRE_START_LABEL] ?? service?.name);
    const isServiceRemoved = change.kind === 'service' && change.type === 'remove';
    return active || isServiceRemoved ? keysFor('stack', [name]) : [];
  }

  async reconcile({ id: name }: Key, attempt: Attempt): Promise<void> {
    try {
      await withStackLock(this.#components.store, () => this.#advance(name, attempt));
    } catch (error) {
      this.#active.get(name)?.rollout?.tracker.touch();
      throw error;
    }
  }

  async #advance(name: string, { signal, wakeIn }: Attempt): Promise<void> {
    signal.throwIfAborted();
    const { store, clock } = this.#components;
    const stack = store.view((tx) => findStack(tx, name));
    if (!stack || !isUnderWay(stack)) {
      this.#active.delete(name);
      return this.#tidy(name, stack);
    }
    const known = this.#active.get(name);
    const active: Active =
      known && isSameRequest(known.stack, stack) ? known : { stack, since: clock.monotonic() };
    this.#active.set(name, active);
    if (stack.state === State.REMOVING) {
      const timeoutAt = active.since + (stack.spec?.timeoutSeconds ?? 0) * 1_000;
      const isGone = await removeAll(store, stack, clock.monotonic() < timeoutAt);
      if (!isGone) wakeIn(timeoutAt - clock.monotonic());
    } else if (
      stack.state === State.ROLLING_BACK &&
      stack.revisions.at(-1)?.state === RevisionState.FAILED
    ) {
      await this.#rollBack(stack);
    } else {
      active.rollout ??= new Rollout(this.#components, stack);
      const wakeAt = await active.rollout.advance();
      wakeIn(wakeAt - clock.monotonic());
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
      await startRollback(this.#components, stack, {
        options,
        kind: 'automatic',
        failures: stack.failures,
        caller: stack.spec?.caller,
      });
    } catch (error) {
      // 503: the leadership ended, and the next leader tries again.
      if (!isSwarmError(error) || error.httpStatus === 503) throw error;
      const failure = StackFailure.fromPartial({ message: `not rolled back: ${error.message}` });
      await this.#components.store.update((tx) => endRollout(tx, stack.id, { failure }));
    }
  }
}

/** Any write but that of the site check's progress ends or supersedes a rollout. */
function isSameRequest(known: Stack, stack: Stack): boolean {
  const request = (one: Stack): Stack => ({ ...one, meta: undefined, siteDoubt: undefined });
  return (
    known === stack ||
    (stack.siteDoubt !== undefined && isSameMessage(Stack, request(known), request(stack)))
  );
}
