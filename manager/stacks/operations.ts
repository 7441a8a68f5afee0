import type { Steps } from '../../common/async/time-slices.ts';
import { TimeSlices } from '../../common/async/time-slices.ts';
import { conflict, failedPrecondition, type SwarmError } from '../../common/base/errors.ts';
import { truncatedList } from '../../common/base/text.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type {
  DeployStackRequest,
  Empty,
  RemoveStackRequest,
  RollbackStackRequest,
  StackOptions,
  StackPlanResponse,
} from '../../proto/gen/swarm/control.ts';
import type { RequestCaller } from '../../proto/gen/swarm/origin.ts';
import {
  StackEntry_Action as Action,
  type Stack,
  type StackContent,
  type StackFailure,
  StackSpec,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import { decodeCaller, restrictedCaller } from '../admission/origin.ts';
import type { RollbackKind } from '../admission/rollback-kind.ts';
import { findByName } from '../admission/stack/specs.ts';
import { writeOnce } from '../admission/write.ts';
import { healthOf } from '../model/health/convergence.ts';
import { nameOf } from '../model/specs/specs.ts';
import { contentOf, findStack, isUnderWay, serviceOf } from '../model/specs/stack-content.ts';
import { notFound } from '../store/errors.ts';
import { planData } from './data/data-plan.ts';
import { checkExternalVolumes } from './data/external-volumes.ts';
import { handOverVolumes, planVolumeHandovers } from './data/volume-handover.ts';
import { SHARED_KINDS } from './leftovers.ts';
import {
  commitRevision,
  planContext,
  putStack,
  type RevisionRequest,
  rehearse,
  type StackContext,
  withStackLock,
} from './new-revision.ts';
import { refuseReplaced } from './ownership.ts';
import { isCoveredBy, isEmpty, planDeploy, planRollback } from './plan/plan.ts';
import { restorableEntries, targetWarnings } from './plan/rollback-releases.ts';
import type { PlanContext } from './plan-context.ts';
import { authorizePlan } from './policy/requests.ts';
import { orphansOf, rollbackTarget, stackState } from './revisions.ts';
import { DEFAULT_TIMEOUT_SECONDS } from './rollout/tracker.ts';
import { stackCertificateWarnings } from './routes.ts';
import { regressionOf } from './site/baseline.ts';
import { answersBeforeDeploy, storeImprovements } from './site/operations.ts';
import { checkedModel } from './validate.ts';

const EXCEPTIONS_STORED = 5;
/** The recorded result of a request that stored no revision. Otherwise it is the revision's number. */
const NO_REVISION = 'none';

/**
 * Validates and plans a deploy, and stores it as a revision for the leader's loop to roll out. Throws
 * SWM_CONFLICT while a different one is under way, and whatever the write of one of its objects would.
 */
export async function deployStack(
  context: StackContext,
  sent: DeployStackRequest,
): Promise<StackPlanResponse> {
  const { name, options, skipsResponseCheck } = sent;
  // Outside the stack lock, since a route may hang.
  const before = options?.dryRun ? [] : await answersBeforeDeploy(context, name);
  return planOnce(context, name, async (stack) => {
    const slices = new TimeSlices(context, 'stacks: plan');
    const request = { ...sent, model: await slices.run(checkedModel(sent)) };
    await context.authorizeScan?.();
    refuseConflict(name, stack, options);
    const planning = { ...planContext(context, name, false), skipsResponseCheck };
    const previous = stack && contentOf(planning.tx, stack.revisions.at(-1));
    const planned = await slices.run(planDeploy(planning, request, previous));
    const unverified = await slices.run(checkExternalVolumes(planning, request));
    const plan = { ...planned, warnings: [...planned.warnings, ...unverified] };
    const spec = {
      ...specOf(name, options),
      rollsBackOnFailure: sent.rollbackOnFailure,
      ...(skipsResponseCheck && { skipsResponseCheck }),
      caller: policyCaller(context),
    };
    if (options?.dryRun && sent.schedule)
      return submit(context, stack, { spec, plan, schedule: sent.schedule }, options);
    const isCovered = previous !== undefined && (await slices.run(isCoveredBy(plan, previous)));
    if (stack && isUnderWay(stack)) {
      if (sent.force || options?.dryRun)
        return submit(context, stack, { spec, plan, before }, options);
      if (!isCovered || stack.state !== State.DEPLOYING) throw busy(stack);
      // The services that the rollout has written must be written again.
      if (skipsResponseCheck && !stack.spec?.skipsResponseCheck)
        return submit(context, stack, { spec, plan, before }, options);
      const warning = `the same deploy is already under way as revision ${revisionOf(stack)}`;
      return { ...unchanged(stack), warnings: [warning] };
    }
    if (!stack || !isCovered || !isEmpty(plan))
      return submit(context, stack, { spec, plan, before }, options);
    const isFine =
      stack.state === State.DEPLOYED &&
      !before.some((answer) => regressionOf(planning.tx, answer)) &&
      (await slices.run(isHealthy(planning, plan.content)));
    await storeImprovements(context, name, before);
    if (!isFine && !options?.dryRun) await startVerifying(context, spec);
    const { data, warnings } = await slices.run(planData(planning, planning.tx));
    const acme = await slices.run(stackCertificateWarnings(planning.tx, name));
    const handovers = await slices.run(planVolumeHandovers(planning.tx, spec));
    if (!options?.dryRun) await handOverVolumes(context, name, handovers);
    return {
      ...unchanged(stack),
      data,
      warnings: [...plan.warnings, ...acme, ...warnings, ...handovers.warnings],
    };
  });
}

/** Like `deployStack`, with an earlier revision as the model. It supersedes a deploy under way. */
export function rollbackStack(
  context: StackContext,
  { name, options, revision, restoresAccess }: RollbackStackRequest,
): Promise<StackPlanResponse> {
  return planOnce(context, name, async (stack) => {
    if (!stack) throw withoutRevisions(context, name);
    refuseConflict(name, stack, options);
    await context.authorizeScan?.();
    const kind = restoresAccess ? 'whole' : 'manual';
    return startRollback(context, stack, {
      options,
      revision,
      kind,
      caller: policyCaller(context),
    });
  });
}

/** The caller holds the stack lock. */
export async function startRollback(
  context: StackContext,
  stack: Stack,
  init: {
    readonly options: StackOptions | undefined;
    readonly revision?: number | undefined;
    readonly kind: RollbackKind;
    /** The non-admin who asked for it, or for the deploy that failed. */
    readonly caller: RequestCaller | undefined;
    readonly failures?: readonly StackFailure[];
  },
): Promise<StackPlanResponse> {
  const { options, caller, failures = [] } = init;
  const name = nameOf(stack.spec);
  const target = rollbackTarget(stack, init.revision);
  const planning = planContext(context, name, true);
  const content = contentOf(planning.tx, target);
  for (const entry of content.entries)
    refuseReplaced(planning.tx, name, target.id, serviceOf(entry));
  const slices = new TimeSlices(context, 'stacks: plan');
  const request = {
    stack,
    target,
    isAutomatic: init.kind === 'automatic',
    isNamed: init.revision !== undefined,
  };
  const { entries, spared, exceptions } = await slices.run(restorableEntries(planning.tx, request));
  const orphans = orphansOf(planning.tx, stack, target);
  const planned = await slices.run(
    planRollback(planning, { ...content, entries }, { orphans, spared }, init.kind),
  );
  const warnings = await slices.run(targetWarnings(planning.tx, request, planned.content));
  const plan = { ...planned, warnings: [...exceptions, ...warnings, ...planned.warnings] };
  const spec = { ...specOf(name, options), caller };
  const message = truncatedList(exceptions, EXCEPTIONS_STORED);
  return submit(
    context,
    stack,
    { spec, plan, rollbackOf: target.number, failures, message },
    options,
  );
}

/** Starts the removal of everything that has the stack's label, also of an unmanaged stack. */
export function removeStack(context: StackContext, { name }: RemoveStackRequest): Promise<Empty> {
  return withStackLock(context.store, async () => {
    await context.authorizeScan?.();
    await writeOnce(context, (tx) => {
      const stack = findStack(tx, name);
      const hasObjects = [...SHARED_KINDS, 'service' as const].some(
        (kind) => tx.find(kind, { stack: name }).length > 0,
      );
      if (!stack && !hasObjects) throw notFound('stack', name);
      if (stack?.state !== State.REMOVING) {
        putStack(context, tx, {
          spec: specOf(name, undefined),
          state: State.REMOVING,
          failures: [],
        });
      }
      return name;
    });
    return {};
  });
}

/** Runs `plan` under the stack lock, unless an earlier attempt of the request has stored its revision. */
function planOnce(
  context: StackContext,
  name: string,
  plan: (stack: Stack | undefined) => Promise<StackPlanResponse>,
): Promise<StackPlanResponse> {
  const { store } = context;
  return withStackLock(store, async () => {
    // An empty write also waits until the committed state shows everything proposed so far.
    const earlier = await writeOnce(context, () => '');
    const stack = store.view((tx) => findStack(tx, name));
    if (earlier === '') return plan(stack);
    if (earlier === NO_REVISION) return unchanged(stack);
    const revision = Number(earlier);
    const stored = stack?.revisions.find(({ number }) => number === revision);
    const { changes } = store.view((tx) => contentOf(tx, stored));
    return {
      baseRevision: revision - 1,
      revision,
      changes,
      data: [],
      replaced: [],
      warnings: [],
      ...(stored?.rollbackOf && { rollbackOf: stored.rollbackOf }),
    };
  });
}

async function submit(
  context: StackContext,
  stack: Stack | undefined,
  request: RevisionRequest,
  options: StackOptions | undefined,
): Promise<StackPlanResponse> {
  const { content, warnings } = request.plan;
  if (request.spec.caller) {
    const actor = { tx: context.store.draft(), caller: decodeCaller(request.spec.caller) };
    await new TimeSlices(context, 'policy').run(
      authorizePlan(actor, nameOf(request.spec), request.plan),
    );
  }
  const {
    data,
    replaced,
    schedule,
    handovers,
    warnings: rehearsed,
  } = await rehearse(context, request);
  const baseRevision = revisionOf(stack);
  const revision = options?.dryRun ? baseRevision : await commitRevision(context, request);
  if (!options?.dryRun) await handOverVolumes(context, nameOf(request.spec), handovers);
  return {
    baseRevision,
    revision,
    changes: content.changes,
    ...(request.rollbackOf && { rollbackOf: request.rollbackOf }),
    data,
    ...(schedule && { schedule }),
    replaced,
    warnings: [...warnings, ...rehearsed],
  };
}

/** A rollout without writes, so that an unchanged deploy of a broken stack does not end as a success. */
async function startVerifying(context: StackContext, spec: StackSpec): Promise<void> {
  await writeOnce(context, (tx) => {
    putStack(context, tx, {
      spec: { ...spec, verifiesOnly: true },
      state: State.DEPLOYING,
      failures: [],
    });
    return NO_REVISION;
  });
}

function unchanged(stack: Stack | undefined): StackPlanResponse {
  const revision = revisionOf(stack);
  return { baseRevision: revision, revision, changes: [], data: [], replaced: [], warnings: [] };
}

function refuseConflict(
  name: string,
  stack: Stack | undefined,
  options: StackOptions | undefined,
): void {
  if (stack?.state === State.REMOVING)
    throw conflict(`stack ${name} is being removed`, 'Try again when it is gone.');
  const [base, revision] = [options?.baseRevision, revisionOf(stack)];
  if (base === undefined || base === revision) return;
  throw conflict(
    `stack ${name} was changed by another client: it is at revision ${revision}, not ${base}`,
    'Try again.',
  );
}

function busy(stack: Stack): SwarmError {
  return conflict(
    `stack ${nameOf(stack.spec)} is busy: revision ${revisionOf(stack)} is ${stackState(stack).replace('-', ' ')}`,
    'Wait until it has ended, or supersede it with a rollback or with "swarmctl stack deploy --force".',
  );
}

function* isHealthy({ tx, now }: PlanContext, { entries }: StackContent): Steps<boolean> {
  for (const entry of entries) {
    if (entry.action === Action.KEEP) continue;
    const service = findByName(tx, 'service', nameOf(entry.service?.spec));
    if (!service || healthOf(tx, service, { now, sinceIndex: 0 }).state !== 'ready') return false;
    yield;
  }
  return true;
}

function withoutRevisions({ store }: StackContext, name: string): SwarmError {
  if (store.view((tx) => tx.find('service', { stack: name })).length === 0)
    return notFound('stack', name);
  return failedPrecondition(
    `stack ${name} has no revisions: it was deployed by another tool`,
    'Adopt it with "swarmctl stack deploy".',
  );
}

function specOf(name: string, options: StackOptions | undefined): StackSpec {
  const timeoutSeconds = options?.timeoutSeconds || DEFAULT_TIMEOUT_SECONDS;
  checkLimit(CLUSTER_LIMITS.stackTimeout, 'Timeout', timeoutSeconds);
  return StackSpec.fromPartial({ annotations: { name }, timeoutSeconds });
}

function policyCaller({ origin }: StackContext): RequestCaller | undefined {
  return restrictedCaller(origin) && origin?.caller;
}

function revisionOf(stack: Stack | undefined): number {
  return stack?.revisions.at(-1)?.number ?? 0;
}
