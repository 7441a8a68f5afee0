import { Mutex } from '../../common/async/semaphore.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { TimeSlices } from '../../common/async/time-slices.ts';
import { newId } from '../../common/base/ids.ts';
import { STAMPS_FEATURE_LEVEL } from '../../common/data/volume-stamp.ts';
import {
  ROUTE_LIFETIMES_FEATURE_LEVEL,
  ROUTES_FEATURE_LEVEL,
} from '../../common/edge/routes/route.ts';
import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { StackSchedule, StackScheduleResult } from '../../proto/gen/swarm/control.ts';
import {
  StackEntry_Action as Action,
  type SiteAnswer,
  Stack,
  StackContent,
  type StackEntry,
  type StackFailure,
  type StackPart,
  StackRevision,
  type StackSpec,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import { about } from '../admission/about.ts';
import { auditChange } from '../admission/audit.ts';
import { admitFeatures } from '../admission/feature-gate.ts';
import { conflictViolations } from '../admission/protection/groups.ts';
import { overrideWarnings } from '../admission/routes/entry-ports.ts';
import { disagreements } from '../admission/service/volumes/writers.ts';
import { findByName } from '../admission/stack/specs.ts';
import { specWarnings } from '../admission/stored-problems.ts';
import { refuseNew } from '../admission/violations.ts';
import { type ControlContext, now, type WriteContext, writeOnce } from '../admission/write.ts';
import { raiseRequiredLevel, supportsLevel } from '../model/nodes/cluster-level.ts';
import { OWNERS_FEATURE_LEVEL } from '../model/owners.ts';
import { handoverDetails } from '../model/routes/handovers.ts';
import { nameOf } from '../model/specs/specs.ts';
import { findStack, serviceOf } from '../model/specs/stack-content.ts';
import { declaresPolicies } from '../model/volumes/copies/declared-policies.ts';
import { manyWriterMounts } from '../model/volumes/local-volumes.ts';
import { sizeOf } from '../store/encoding/sizes.ts';
import type { ReadTx, Store, WriteTx } from '../store/types.ts';
import { type DataPlan, planData } from './data/data-plan.ts';
import { type HandoverPlan, NO_HANDOVERS, planVolumeHandovers } from './data/volume-handover.ts';
import { prunedServices } from './leftovers.ts';
import { withoutCeiling } from './plan/limits.ts';
import type { StackPlan } from './plan/plan.ts';
import { addNodeLabels, schedulePlan } from './plan/schedule.ts';
import { takenRoutesOf } from './plan/taken-routes.ts';
import type { PlanContext } from './plan-context.ts';
import { RolloutPolicy } from './policy/rollout-policy.ts';
import type { Step } from './progress.ts';
import { appendRevision, deploysOnDemand, orphansIn, splitContent } from './revisions.ts';
import { checkHosts, retainsRoutes, stackCertificateWarnings } from './routes.ts';
import type { SiteComponents } from './site/ask.ts';
import { toStored, withImprovements } from './site/baseline.ts';
import { ensureNetwork, releaseRoutes, writeFile, writeStep } from './writes.ts';

export type StackContext = Pick<
  ControlContext,
  'store' | 'clock' | 'random' | 'yieldTurn' | 'request' | 'authorize' | 'authorizeScan' | 'origin'
> &
  SiteComponents;

export interface RevisionRequest {
  readonly spec: StackSpec;
  readonly plan: StackPlan;
  /** What the routes answered when the deploy was requested. */
  readonly before?: readonly SiteAnswer[];
  readonly rollbackOf?: number;
  /** What a rollback does not restore. */
  readonly message?: string;
  /** Of the deploy that an automatic rollback undoes. */
  readonly failures?: readonly StackFailure[];
  /** For a dry run: the rehearsal also schedules the tasks. */
  readonly schedule?: StackSchedule;
}

interface Rehearsal extends DataPlan {
  readonly handovers: HandoverPlan;
  readonly schedule?: StackScheduleResult | undefined;
}

const locks = new WeakMap<Store, Mutex>();

/**
 * Serializes the leader's work on stacks. A revision takes several transactions, and garbage collection
 * must not run between them.
 */
export function withStackLock<T>(store: Store, work: () => Promise<T>): Promise<T> {
  const lock = locks.get(store) ?? new Mutex();
  locks.set(store, lock);
  return lock.run(work);
}

/** A draft, because planning spans several time slices. */
export function planContext(
  { store, clock }: StackContext,
  stack: string,
  isRollback: boolean,
): PlanContext {
  const tx = store.draft();
  const hasVolumeRecords = supportsLevel(tx, STAMPS_FEATURE_LEVEL);
  return { tx, stack, now: clock.now(), isRollback, hasVolumeRecords };
}

/** Makes every write of the plan in a draft, and so throws what the rollout would. */
export function rehearse(context: StackContext, request: RevisionRequest): Promise<Rehearsal> {
  return new TimeSlices(context, 'stacks: validate').run(rehearsal(context, request));
}

/** Stores the secrets, configs and content, and then the stack that refers to them. Resolves with the revision. */
export async function commitRevision(
  context: StackContext,
  request: RevisionRequest,
): Promise<number> {
  const { store, random } = context;
  const { spec, plan, rollbackOf = 0, failures = [], before = [] } = request;
  const name = nameOf(spec);
  const id = newId(random);
  const parts = await new TimeSlices(context, 'stacks: store').run(
    splitContent(name, id, plan.content),
  );
  store.view((tx) => refuseTooMuch(tx, parts));
  const taken = plan.content.entries.flatMap(takenRoutesOf);
  const writes = [
    // Before the parts: an older manager would drop those too.
    (tx: WriteTx) =>
      admitFeatures(tx, 'stack', { before: undefined, after: Stack.fromPartial({}) }),
    (tx: WriteTx) => {
      if (plan.content.entries.some(needsVolumeRecords))
        raiseRequiredLevel(tx, STAMPS_FEATURE_LEVEL);
      if (plan.content.entries.some(({ service }) => service?.spec?.routing))
        raiseRequiredLevel(tx, ROUTES_FEATURE_LEVEL);
      if (taken.length > 0 || plan.content.entries.some(({ service }) => service?.literalLabels))
        raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
    },
    ...plan.fileWrites.map((write) => (tx: WriteTx) => {
      auditChange(context, tx, { detail: 'secrets and configs', isPartial: true });
      writeFile(context, tx, write);
    }),
    ...parts.map((part) => (tx: WriteTx) => tx.create('stackPart', part)),
  ];
  await store.batch(writes, (tx, write) => write(tx));
  const number = await writeOnce(context, (tx) => {
    const history = withImprovements(findStack(tx, name)?.revisions ?? [], before);
    const next = (history.at(-1)?.number ?? 0) + 1;
    const revision = StackRevision.fromPartial({
      id,
      number: next,
      createdAt: now(context),
      rollbackOf,
      message: request.message ?? '',
      parts: parts.length,
      ...(before.length > 0 && { answersBefore: toStored(before) }),
      ...(!rollbackOf && plan.content.entries.some(deploysOnDemand) && { isOnDemand: true }),
    });
    const state = rollbackOf ? State.ROLLING_BACK : State.DEPLOYING;
    putStack(context, tx, {
      spec,
      state,
      revisions: appendRevision(history, revision),
      failures: [...failures],
    });
    const details = [`revision ${next - 1} → ${next}`, ...handoverDetails(taken)];
    auditChange(context, tx, { detail: details.join(', ') });
    return `${next}`;
  });
  return Number(number);
}

/** Creates the stack that `fields.spec` names, or updates it. */
export function putStack(
  { random }: WriteContext,
  tx: WriteTx,
  fields: Partial<Stack> & { spec: StackSpec },
): void {
  const before = findStack(tx, nameOf(fields.spec));
  // An older manager would drop the caller, and the managers' states would differ.
  const caller =
    fields.spec.caller && supportsLevel(tx, OWNERS_FEATURE_LEVEL) ? fields.spec.caller : undefined;
  const spec = { ...fields.spec, caller };
  const after = {
    ...(before ?? Stack.fromPartial({ id: newId(random) })),
    ...fields,
    spec,
    siteDoubt: undefined,
  };
  admitFeatures(tx, 'stack', { before, after });
  if (!before) checkLimit(LIMITS.stacks, 'Stacks', tx.count('stack') + 1);
  tx[before ? 'update' : 'create']('stack', after);
}

function* rehearsal(
  context: StackContext,
  { spec, plan, rollbackOf, failures = [], schedule }: RevisionRequest,
): Steps<Rehearsal> {
  const planning = planContext(context, nameOf(spec), Boolean(rollbackOf));
  const tx = context.store.draft();
  const { isRollback } = planning;
  const failed = failures.length > 0 ? findStack(tx, nameOf(spec))?.revisions.at(-1) : undefined;
  const rollout = {
    ...context,
    stack: nameOf(spec),
    revisionId: 'draft',
    skipsResponseCheck: spec.skipsResponseCheck,
    isRollback,
    policy: RolloutPolicy.of(spec, plan.content, { isRollback, failedRevisionId: failed?.id }),
  };
  const warnings: string[] = [];
  if (schedule) yield* addNodeLabels(tx, schedule);
  putStack(context, tx, { spec });
  for (const write of plan.fileWrites) yield writeFile(context, tx, write);
  for (const network of plan.content.networks) yield ensureNetwork(rollout, tx, network);
  for (const entry of plan.content.entries.map(withoutCeiling)) {
    if (entry.action < Action.WRITE) continue;
    const service = serviceOf(entry);
    const name = nameOf(service.spec);
    const preStart = entry.runsPreStart ? [...service.preStart.keys()] : [];
    // The service first, so that an error that its steps inherit is reported as its own.
    const steps: Step[] = [{ type: 'remove-replaced' }, { type: 'write' }];
    for (const step of steps)
      yield about(`service ${name}`, () => writeStep(rollout, tx, entry, step));
    for (const index of preStart) {
      const later = { ...rollout, revisionId: 'draft of steps' };
      yield about(`service ${name}`, () =>
        writeStep(later, tx, entry, { type: 'pre-start', index }),
      );
    }
    const written = findByName(tx, 'service', name);
    // A service that needs the stable version's ports or limits is written after the promotion.
    if (written?.stableEndpoint) tx.update('service', { ...written, stableEndpoint: undefined });
    const stored = written?.spec;
    warnings.push(...specWarnings(tx, stored).map((warning) => `service ${name}: ${warning}`));
    warnings.push(...overrideWarnings(tx, stored));
  }
  for (const entry of plan.content.entries.filter(retainsRoutes)) {
    releaseRoutes(rollout, tx, withoutCeiling(entry));
    yield;
  }
  for (const { id } of prunedServices(tx, rollout.stack, plan.content, planning.isRollback))
    yield tx.remove('service', id);
  yield* checkHosts(planning.tx, tx, rollout.stack);
  if (!isRollback) yield* checkPolicies(planning.tx, tx, rollout.stack);
  // Only now, because a route may follow the certificate source of a service that is written later.
  warnings.push(...(yield* stackCertificateWarnings(tx, rollout.stack)));
  const dataPlan = yield* planData(planning, tx, {
    orphans: orphansIn(plan.content),
    isAdmin: !spec.caller,
  });
  // Nobody reads the plan of an automatic rollback.
  const handovers = isRollback ? NO_HANDOVERS : yield* planVolumeHandovers(tx, spec);
  return {
    ...dataPlan,
    handovers,
    warnings: [...warnings, ...dataPlan.warnings, ...handovers.warnings],
    schedule: schedule && (yield* schedulePlan(tx, plan.content, schedule, planning.now)),
  };
}

function* checkPolicies(before: ReadTx, after: ReadTx, stack: string): Steps<void> {
  for (const service of after.find('service', { stack })) {
    if (manyWriterMounts(service.spec?.task).length === 0) continue;
    const stored = before.get('service', service.id);
    yield refuseNew(disagreements(after, service), stored && disagreements(before, stored));
  }
  for (const service of after.find('service', { stack }).filter(declaresPolicies)) {
    const stored = before.get('service', service.id);
    yield refuseNew(
      conflictViolations(after, service),
      stored && conflictViolations(before, stored),
    );
  }
}

function needsVolumeRecords({ volumeGroup, dataHolders, isListed }: StackEntry): boolean {
  return volumeGroup !== undefined || dataHolders.length > 0 || isListed;
}

function refuseTooMuch(tx: ReadTx, added: readonly StackPart[]): void {
  const bytes = [...tx.all('stackPart'), ...added].reduce(
    (sum, { content }) => sum + sizeOf(StackContent, content),
    0,
  );
  checkLimit(LIMITS.totalStackBytes, 'Spec, with the other revisions', bytes);
}
