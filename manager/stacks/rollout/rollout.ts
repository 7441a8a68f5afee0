import { TimeSlices } from '../../../common/async/time-slices.ts';
import { isSwarmError } from '../../../common/base/errors.ts';
import {
  StackRevision_State as RevisionState,
  type Stack,
  type StackContent,
  StackFailure,
  type StackRevision,
  Stack_State as State,
} from '../../../proto/gen/swarm/stacks.ts';
import { releasesOf } from '../../model/releases/record.ts';
import { activeCanary, rejectedCanary } from '../../model/services/canary.ts';
import { isNewRelease } from '../../model/services/dirty.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf } from '../../model/specs/stack-content.ts';
import type { WriteTx } from '../../store/types.ts';
import { isAcceptedSince } from '../../workloads/releases/revisions.ts';
import { isBeingVacated, prunedNetworks, prunedServices } from '../leftovers.ts';
import type { StackContext } from '../new-revision.ts';
import { RolloutPolicy } from '../policy/rollout-policy.ts';
import { keyOf } from '../revisions.ts';
import { retainsRoutes } from '../routes.ts';
import { revisionAnswers } from '../site/baseline.ts';
import { describeFailure } from '../status.ts';
import {
  ensureNetwork,
  type RolloutContext,
  regroup,
  releaseRoutes,
  writeStep,
} from '../writes.ts';
import { pruneServices, removeUnused } from './cleanup.ts';
import type { RolloutEnd } from './site-step.ts';
import { SiteStep } from './site-step.ts';
import { RolloutTracker } from './tracker.ts';

/** A write that validation refused, as opposed to one that Raft did not commit. */
class RefusedWrite extends Error {
  readonly failure: StackFailure;

  constructor(failure: Partial<StackFailure>) {
    super(failure.message);
    this.failure = StackFailure.fromPartial(failure);
  }
}

/** Applies a stack's current revision: networks, services in dependency order, pruning, and the site check. */
export class Rollout {
  /** As it was when the rollout began. */
  readonly stack: Stack;
  readonly tracker: RolloutTracker;
  readonly #context: StackContext & RolloutContext;
  readonly #content: StackContent;
  #isPrepared = false;
  #pruningSince: number | undefined;
  #site: SiteStep | undefined;

  constructor(context: StackContext, stack: Stack) {
    const revision = stack.revisions.at(-1);
    const content = context.store.view((tx) => contentOf(tx, revision));
    const isRollback = Boolean(revision?.rollbackOf);
    const failedRevisionId = stack.failures.length > 0 ? stack.revisions.at(-2)?.id : undefined;
    this.stack = stack;
    this.tracker = new RolloutTracker(context.clock, stack, content.entries);
    this.#context = {
      ...context,
      stack: nameOf(stack.spec),
      revisionId: revision?.id ?? '',
      skipsResponseCheck: stack.spec?.skipsResponseCheck,
      isRollback,
      policy: RolloutPolicy.of(stack.spec, content, { isRollback, failedRevisionId }),
    };
    this.#content = stack.spec?.verifiesOnly ? { ...content, networks: [], changes: [] } : content;
  }

  /** Does what is due. Resolves with the monotonic time at which to call it again without a commit. */
  async advance(): Promise<number> {
    if (this.#site) return this.#checkSite(this.#site);
    const { store } = this.#context;
    try {
      if (this.#pruningSince === undefined) await this.#writeDue();
    } catch (error) {
      if (!(error instanceof RefusedWrite)) throw error;
      return this.#end({ failure: error.failure });
    }
    if (this.#pruningSince === undefined) {
      const { failure, isReady, wakeAt } = this.tracker;
      if (failure) return this.#end({ failure });
      if (!isReady) return wakeAt;
    }
    const { stack: name, clock, isRollback } = this.#context;
    this.#pruningSince ??= clock.monotonic();
    await pruneServices(
      store,
      this.stack,
      store.view((tx) => prunedServices(tx, name, this.#content, isRollback)),
    );
    const networks = store.view((tx) => prunedNetworks(tx, name, this.#content));
    const timeoutAt = this.#pruningSince + (this.stack.spec?.timeoutSeconds ?? 0) * 1_000;
    const mustWait = store.view((tx) => networks.some((network) => isBeingVacated(tx, network)));
    if (mustWait && clock.monotonic() < timeoutAt) return timeoutAt;
    await removeUnused(store, networks);
    this.#site = new SiteStep(this.#context, this.stack);
    return this.#checkSite(this.#site);
  }

  async #checkSite(site: SiteStep): Promise<number> {
    const { store, clock } = this.#context;
    await new TimeSlices(this.#context, 'stacks: rollout').run(this.tracker.refresh(store.draft()));
    const next = await site.advance(this.tracker.failure !== undefined);
    if (!('inMs' in next)) return this.#end(next);
    const { doubt: siteDoubt } = next;
    if (siteDoubt)
      await store.update((tx) => {
        const stack = tx.get('stack', this.stack.id);
        if (stack && stack.siteDoubt !== siteDoubt) tx.update('stack', { ...stack, siteDoubt });
      });
    return clock.monotonic() + next.inMs;
  }

  async #writeDue(): Promise<void> {
    const context = this.#context;
    const { store } = context;
    if (!this.#isPrepared) {
      await store.batch(this.#content.networks, (tx, spec) =>
        refusing({}, () => ensureNetwork(context, tx, spec)),
      );
      await store.batch(this.#content.entries, (tx, entry) => regroup(context, tx, entry));
      this.#isPrepared = true;
    }
    const due = await new TimeSlices(context, 'stacks: rollout').run(
      this.tracker.refresh(store.draft()),
    );
    if (this.tracker.failure) return;
    await store.batch(due, (tx, { entry, step }) => {
      const subject = { key: keyOf(entry), name: nameOf(entry.service?.spec) };
      refusing(subject, () => writeStep(context, tx, entry, step));
    });
    for (const step of due) this.tracker.markWritten(step);
    if (this.tracker.isReady) await this.#releaseRoutes();
  }

  /** The tracker then waits for these services again, since a changed set of ports replaces tasks. */
  async #releaseRoutes(): Promise<void> {
    const context = this.#context;
    for (const entry of this.#content.entries.filter(retainsRoutes)) {
      const name = nameOf(entry.service?.spec);
      await context.store.update((tx) =>
        refusing({ key: keyOf(entry), name }, () => {
          if (releaseRoutes(context, tx, entry)) this.tracker.touch(name);
        }),
      );
    }
  }

  async #end(end: RolloutEnd): Promise<number> {
    await this.#context.store.update((tx) => endRollout(tx, this.stack.id, end));
    return Infinity;
  }
}

/** Records the outcome. A failed deploy that is to be rolled back stays `ROLLING_BACK` on its failed revision. */
export function endRollout(tx: WriteTx, id: string, end: RolloutEnd): void {
  const { failure, isInherited, answers = [] } = end;
  const stack = tx.get('stack', id);
  const revision = stack?.revisions.at(-1);
  if (!stack || !revision) return;
  const isRollback = stack.state === State.ROLLING_BACK;
  const verifiesOnly = stack.spec?.verifiesOnly ?? false;
  let state = isRollback ? State.ROLLED_BACK : State.DEPLOYED;
  const message = revision.state === RevisionState.FAILED ? '' : revision.message;
  let ended: StackRevision = {
    ...revision,
    state: RevisionState.DEPLOYED,
    message,
    answers: revisionAnswers(tx, stack, answers),
    answersBefore: undefined,
  };
  if (failure) {
    // A revision that was healthy once remains a rollback target.
    const isNew = !verifiesOnly && revision.state === RevisionState.DEPLOYING;
    const rollsBack =
      stack.spec?.rollsBackOnFailure || (!isRollback && isOfCanary(tx, failure, revision));
    state = isNew && rollsBack && !isInherited ? State.ROLLING_BACK : State.FAILED;
    ended = isNew
      ? { ...revision, state: RevisionState.FAILED, message: describeFailure(failure) }
      : revision;
  }
  tx.update('stack', {
    ...stack,
    state,
    revisions: stack.revisions.with(-1, ended),
    siteDoubt: undefined,
    failures: failure ? [...stack.failures, failure] : stack.failures,
    hadServices: tx.find('service', { stack: nameOf(stack.spec) }).length > 0,
  });
}

/** A canary that fails, is rolled back by a user or times out takes its whole deploy with it. */
function isOfCanary(tx: WriteTx, { name }: StackFailure, revision: StackRevision): boolean {
  const [service] = tx.find('service', { name });
  if (service?.stackStamp?.revisionId !== revision.id) return false;
  // A rollback would undo a third version, which may be a hotfix.
  if (service.stackStamp.isSuperseded) {
    const { accepted } = releasesOf(service);
    return !isAcceptedSince(accepted, revision) && !isNewRelease(accepted.spec, service.spec);
  }
  return Boolean(activeCanary(service) ?? rejectedCanary(service));
}

function refusing(subject: Partial<StackFailure>, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw isSwarmError(error) ? new RefusedWrite({ ...subject, message: error.message }) : error;
  }
}
