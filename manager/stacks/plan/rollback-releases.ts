// Which releases of its target a stack's rollback restores, and what may surprise its caller.

import type { Steps } from '../../../common/async/time-slices.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { command } from '../../../common/remedies/commands.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  type Stack,
  type StackContent,
  type StackEntry,
  type StackRevision,
} from '../../../proto/gen/swarm/stacks.ts';
import { byId, byName, findByName, mergedSpec } from '../../admission/stack/specs.ts';
import { removedReferences } from '../../model/references.ts';
import { isRejected } from '../../model/releases/facts.ts';
import { recordOf, releasesOf } from '../../model/releases/record.ts';
import { changesRelease } from '../../model/routes/task-targets.ts';
import { completedTaskOf } from '../../model/services/completed.ts';
import { hasOutdatedRun } from '../../model/services/jobs.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, serviceOf } from '../../model/specs/stack-content.ts';
import type { ReadTx } from '../../store/types.ts';
import { hasRelease, isAcceptedSince } from '../../workloads/releases/revisions.ts';
import { findOwned } from '../ownership.ts';
import { isSuccessful } from '../revisions.ts';

export interface RollbackRequest {
  readonly stack: Stack;
  readonly target: StackRevision;
  readonly isAutomatic: boolean;
  /** The caller gave the target's number. */
  readonly isNamed: boolean;
}

interface Restorable {
  readonly entries: StackEntry[];
  /** The names of the services that stay as they are. */
  readonly spared: Set<string>;
  /** Why a service does not get the target's release. */
  readonly exceptions: string[];
}

const BEHIND_BARRIER =
  'is older than a rejected release that replaced its tasks, and may have migrated data';

/** The accepted release, unless it can no longer run. */
export function restorableSpec(tx: ReadTx, service: Service): ServiceSpec | undefined {
  const { spec } = releasesOf(service).accepted;
  return spec && removedReferences(tx, spec).length === 0 ? spec : undefined;
}

export function* restorableEntries(tx: ReadTx, request: RollbackRequest): Steps<Restorable> {
  const { stack, target, isAutomatic, isNamed } = request;
  const { entries, spared, exceptions }: Restorable = {
    entries: [],
    spared: new Set(),
    exceptions: [],
  };
  const crossesBarrier = barrierTest(tx, request);
  const remedy = `to restore it anyway, run ${commandFor(stack, target.number)}`;
  for (const recorded of contentOf(tx, target).entries) {
    yield;
    const name = nameOf(recorded.service?.spec);
    const service = findOwned(tx, nameOf(stack.spec), 'service', name);
    let entry: StackEntry | undefined = recorded;
    let cause: string | undefined;
    if (service && !isNamed && wasRejected(tx, service, recorded, target)) {
      const spec = restorableSpec(tx, service);
      entry = spec && { ...recorded, service: { ...serviceOf(recorded), spec: byName(tx, spec) } };
      cause = 'has a release of it that was rejected';
    }
    if (isAutomatic && entry && crossesBarrier(entry)) {
      entry = undefined;
      cause = BEHIND_BARRIER;
    }
    if (isAutomatic && entry && service && rerunsWork(tx, service, entry)) {
      entry = undefined;
      cause = 'would run its completed task again';
    }
    if (entry) entries.push(entry);
    else spared.add(name);
    const outcome = entry ? 'keeps its accepted release' : 'is not rolled back';
    if (cause)
      exceptions.push(`service ${name} ${outcome}: revision ${target.number} ${cause}; ${remedy}`);
  }
  return { entries, spared, exceptions };
}

export function* targetWarnings(
  tx: ReadTx,
  request: RollbackRequest,
  planned: StackContent,
): Steps<string[]> {
  const { stack, target } = request;
  const warnings: string[] = [];
  const crossesBarrier = barrierTest(tx, request);
  for (const entry of planned.entries) {
    if (entry.action !== Action.KEEP && crossesBarrier(entry))
      warnings.push(
        `service ${nameOf(entry.service?.spec)}: revision ${target.number} ${BEHIND_BARRIER}`,
      );
    warnings.push(...jobWarnings(tx, entry));
    yield;
  }
  const [fled, latest] = stack.revisions.filter(({ isOnDemand }) => !isOnDemand).slice(-2);
  const changes = planned.changes.filter(({ kind }) => kind === 'service');
  const keepsReleases = changes.every(
    ({ action, before, after }) => action === 'update' && !changesRelease(before, after),
  );
  if (
    latest?.rollbackOf &&
    latest.rollbackOf !== target.number &&
    fled === target &&
    changes.length > 0
  ) {
    const remedy =
      (yield* earlierRelease(tx, stack, latest.rollbackOf)) ||
      `; to leave it again, run ${commandFor(stack, latest.number)}`;
    warnings.push(
      `this returns to revision ${target.number}, which the last rollback left${remedy}`,
    );
  } else if (keepsReleases) {
    const remedy = yield* earlierRelease(tx, stack, target.number);
    const effect = changes.length > 0 ? 'only settings' : 'no service';
    if (changes.length > 0 || remedy) warnings.push(`this rollback changes ${effect}${remedy}`);
  }
  return warnings;
}

/** A rollback runs no existing job, since that may be a migration. */
function jobWarnings(tx: ReadTx, entry: StackEntry): string[] {
  const name = nameOf(entry.service?.spec);
  const job = findByName(tx, 'service', name);
  if (!job || entry.action !== Action.WRITE || entry.replacedIds.includes(job.id)) return [];
  const restored = { ...job, spec: restoredSpec(tx, job, entry), specVersion: undefined };
  if (!hasOutdatedRun(tx, restored)) return [];
  const remedy = wording(command('run-job', name));
  return [
    `a rollback does not run job ${name}, so the results of its last run stay; to replace them, ${remedy} afterwards`,
  ];
}

function rerunsWork(tx: ReadTx, service: Service, entry: StackEntry): boolean {
  if (hasRelease(tx, entry, service.spec)) return false;
  const tasks = tx.find('task', { serviceId: service.id });
  return completedTaskOf(service, tasks, restoredSpec(tx, service, entry)) !== undefined;
}

function restoredSpec(tx: ReadTx, { spec }: Service, entry: StackEntry): ServiceSpec {
  return byId(tx, mergedSpec(serviceOf(entry), spec && byName(tx, spec)));
}

function wasRejected(
  tx: ReadTx,
  service: Service,
  entry: StackEntry,
  { id }: StackRevision,
): boolean {
  const { accepted, rejectedIn } = releasesOf(service);
  if (rejectedIn?.ids.includes(id)) return true;
  // Without a restorable spec, a revision records the rejected one.
  return (
    entry.action === Action.KEEP &&
    isRejected(service) &&
    hasRelease(tx, entry, service.spec) &&
    !hasRelease(tx, entry, accepted.spec)
  );
}

/** Whether an entry is older than a rejected release that has served. An automatic rollback may undo that of its own deploy. */
function barrierTest(
  tx: ReadTx,
  { stack, target, isAutomatic }: RollbackRequest,
): (entry: StackEntry) => boolean {
  const ownId = isAutomatic ? stack.revisions.at(-1)?.id : undefined;
  // A service forgets its barrier when it accepts a release.
  const recorded = new Set(
    stack.revisions
      .filter(({ number }) => number > target.number)
      .flatMap((revision) => contentOf(tx, revision).entries)
      .filter(({ followsBarrier }) => followsBarrier)
      .map(({ service }) => nameOf(service?.spec)),
  );
  return (entry) => {
    const service = findByName(tx, 'service', nameOf(entry.service?.spec));
    if (!service) return false;
    const { accepted, barrier, earlier } = recordOf(service);
    const hasBarrier =
      recorded.has(nameOf(service.spec)) ||
      (barrier && barrier.revisionId !== ownId) ||
      (earlier?.skippedImage &&
        isAcceptedSince(accepted, target) &&
        !hasRelease(tx, entry, releasesOf(service).accepted.spec));
    return Boolean(hasBarrier) && !hasRelease(tx, entry, service.spec);
  };
}

/** A clause that names the last successful revision below `number` with another release; empty without one. */
function* earlierRelease(tx: ReadTx, stack: Stack, number: number): Steps<string> {
  const rejected = new Set(
    tx
      .find('service', { stack: nameOf(stack.spec) })
      .flatMap((service) => recordOf(service).rejectedIn?.ids ?? []),
  );
  for (const revision of stack.revisions.filter(isSuccessful).reverse()) {
    if (revision.number >= number || rejected.has(revision.id)) continue;
    for (const entry of contentOf(tx, revision).entries) {
      if (!hasRelease(tx, entry, findByName(tx, 'service', nameOf(entry.service?.spec))?.spec))
        return `; to restore the earlier release, run ${commandFor(stack, revision.number)}`;
      yield;
    }
  }
  return '';
}

function commandFor({ spec }: Stack, revision: number): string {
  return `"swarmctl stack rollback ${nameOf(spec)} ${revision}"`;
}
