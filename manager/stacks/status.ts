import type { StackObject, StackServiceStatus } from '../../common/api/stacks/stack.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { sidecarsIn } from '../../common/workloads/tasks/containers.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import {
  StackEntry_Action as Action,
  type Stack,
  type StackFailure,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import { preStartOf } from '../admission/stack/pre-start.ts';
import { findByName } from '../admission/stack/specs.ts';
import { healthOf } from '../model/health/convergence.ts';
import { recordOf } from '../model/releases/record.ts';
import { activeCanary } from '../model/services/canary.ts';
import { nameOf } from '../model/specs/specs.ts';
import { contentOf, findStack, isUnderWay } from '../model/specs/stack-content.ts';
import { hasEnded, isRunnable } from '../model/tasks/tasks.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';
import { isAcceptedSince } from '../workloads/releases/revisions.ts';
import { rankOf } from '../workloads/response-checks/probe.ts';
import { outgoingWriters } from './data/writers.ts';
import { assess, isLingering, type Progress } from './progress.ts';
import { keyOf, serviceKey, stackState } from './revisions.ts';

export interface StackStatus {
  readonly object: StackObject;
  /** The wall-clock time at which it changes without a commit. */
  readonly changesAt: number;
}

interface Row {
  readonly key: string;
  readonly progress: Progress;
}

/** Sorted, with those of unmanaged stacks. */
export function stackNames(tx: ReadTx): string[] {
  const names = new Set(Array.from(tx.all('stack'), ({ spec }) => nameOf(spec)));
  for (const service of tx.all('service')) names.add(stackOf('service', service) ?? '');
  names.delete('');
  return [...names].sort();
}

/** Undefined if there is neither a stack object nor a service with the stack's label. */
export function* stackStatus(
  tx: ReadTx,
  name: string,
  now: number,
): Steps<StackStatus | undefined> {
  const stack = findStack(tx, name);
  const services = tx.find('service', { stack: name });
  if (!stack && services.length === 0) return undefined;
  const rows = stack ? yield* revisionRows(tx, stack, now) : new Map<string, Row>();
  for (const service of services) {
    const serviceName = nameOf(service.spec);
    if (rows.has(serviceName) || preStartOf(service)) continue;
    const health = healthOf(tx, service, { now, sinceIndex: 0 });
    const progress: Progress =
      stack?.state === State.REMOVING ? { ...health, state: 'removing' } : health;
    rows.set(serviceName, { key: serviceKey(name, serviceName), progress });
    yield;
  }
  for (const failure of stack?.failures ?? []) addFailure(rows, failure);
  const failures = stack?.failures.map(describeFailure).join('; ');
  const statuses = Array.from(rows, ([serviceName, row]) => statusOf(tx, serviceName, row));
  const state = stack ? stackState(stack) : 'unmanaged';
  const members = services.filter((service) => !preStartOf(service));
  const isStopped = members.length > 0 && members.every(({ stopped }) => stopped);
  const object: StackObject = {
    Name: name,
    State:
      isStopped && !isUnderWay(stack) && !['removing', 'failed'].includes(state)
        ? 'stopped'
        : state,
    Revision: stack?.revisions.at(-1)?.number ?? 0,
    ...(stack?.meta?.updatedAt ? { UpdatedAt: stack.meta.updatedAt.toISOString() } : {}),
    ...(failures ? { Message: failures } : {}),
    ...(stack && siteStatus(stack)),
    Services: statuses,
  };
  const changesAt = [...rows.values()].reduce(
    (earliest, { progress }) => Math.min(earliest, progress.changesAt ?? Infinity),
    Infinity,
  );
  return { object, changesAt };
}

function siteStatus({
  siteDoubt,
  revisions,
  failures,
}: Stack): Pick<StackObject, 'Pending' | 'Advice' | 'Answers'> {
  const Advice = failures[0]?.advice;
  const Answers = revisions
    .at(-1)
    ?.answers?.answers.filter((answer) => rankOf(answer) > 0)
    .map(({ route, text }) => ({ Name: route, Answer: text }));
  return {
    ...(siteDoubt && { Pending: siteDoubt }),
    ...(Advice && { Advice }),
    ...(Answers?.length && { Answers }),
  };
}

export function describeFailure({ name, message }: StackFailure): string {
  return name ? `service ${name}: ${message}` : message;
}

/** By service name. */
function* revisionRows(tx: ReadTx, stack: Stack, now: number): Steps<Map<string, Row>> {
  const rows = new Map<string, Row>();
  if (stack.state === State.REMOVING) return rows;
  const byKey = new Map<string, Progress>();
  const outgoing = outgoingWriters(tx, nameOf(stack.spec));
  const context = { tx, stack, now, outgoing, progressOf: (key: string) => byKey.get(key) };
  for (const entry of contentOf(tx, stack.revisions.at(-1)).entries) {
    if (entry.action === Action.KEEP) continue;
    const name = nameOf(entry.service?.spec);
    const service = findByName(tx, 'service', name);
    let progress: Progress;
    if (isUnderWay(stack)) progress = assess(context, entry);
    else if (service)
      progress = healthOf(tx, service, { now, sinceIndex: stack.meta?.specVersion?.index ?? 0 });
    else progress = { state: 'waiting', message: 'not deployed', upToDate: 0, desired: 0 };
    byKey.set(keyOf(entry), progress);
    rows.set(name, { key: keyOf(entry), progress });
    yield;
  }
  return rows;
}

/** The service that failed a deploy stays marked until the next one, also after a rollback. */
function addFailure(rows: Map<string, Row>, { key, name, message, taskId }: StackFailure): void {
  if (!name) return;
  const { upToDate = 0, desired = 0 } = rows.get(name)?.progress ?? {};
  rows.set(name, {
    key,
    progress: { state: 'failed', message, failedTask: taskId, upToDate, desired },
  });
}

export function statusOf(tx: ReadTx, name: string, { key, progress }: Row): StackServiceStatus {
  const { state, message, upToDate, desired, failedTask, warning } = progress;
  const service = findByName(tx, 'service', name);
  const { id, spec } = service ?? {};
  const sidecars = sidecarsIn(spec?.task).map((sidecar) => sidecar.name);
  const canary = service && activeCanary(service);
  return {
    Key: key,
    Name: name,
    ...(id ? { ID: id } : {}),
    State: service?.stopped && state === 'ready' ? stopState(tx, service.id) : state,
    ...(message ? { Message: message } : {}),
    ...(warning ? { Warning: warning } : {}),
    ...(service && checkResults(tx, service)),
    UpToDate: upToDate,
    Desired: desired,
    ...(failedTask ? { FailedTask: failedTask } : {}),
    ...(canary ? { CanaryID: canary.id } : {}),
    ...(sidecars.length > 0 ? { Sidecars: sidecars } : {}),
  };
}

function checkResults(
  tx: ReadTx,
  service: Service,
): Pick<StackServiceStatus, 'ExposedAnswer' | 'CheckWarning'> {
  const { accepted, candidate } = recordOf(service);
  if (candidate?.isExposed && candidate.doubt) return { ExposedAnswer: candidate.doubt };
  const { warning } = candidate ?? accepted ?? {};
  const revision = warning && findStack(tx, stackOf('service', service) ?? '')?.revisions.at(-1);
  return revision && (candidate || isAcceptedSince(accepted, revision))
    ? { CheckWarning: warning }
    : {};
}

/** A task on a node that is down counts as stopped. */
function stopState(tx: ReadTx, serviceId: string): 'stopping' | 'stopped' {
  const tasks = tx.find('task', { serviceId });
  const isLive = tasks.some((task) => (isRunnable(task) ? !hasEnded(task) : isLingering(tx, task)));
  return isLive ? 'stopping' : 'stopped';
}
