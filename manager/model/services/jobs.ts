import { groupBy } from '../../../common/base/group-by.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  RestartPolicy_RestartCondition,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { acceptsTasks } from '../nodes/nodes.ts';
import { isJob } from '../specs/modes.ts';
import { hasSucceeded, isStoppedByUser } from '../tasks/reason.ts';
import { isExhausted } from '../tasks/restart-policy.ts';
import { byAge, isRunnable, iterationOf } from '../tasks/tasks.ts';
import { isOld } from './dirty.ts';
import { slotKey } from './slots.ts';

const DEFAULT_RETRIES = 2;

/** Cached, so that the tasks of a job share one task spec. */
const runSpecs = new WeakMap<ServiceSpec, ServiceSpec>();

export interface JobOutcome {
  /** `failed` once the job cannot succeed and none of its tasks is left to run. */
  readonly state: 'running' | 'succeeded' | 'failed';
  readonly completed: number;
  readonly wanted: number;
  /** Why it failed; otherwise ''. */
  readonly error: string;
  readonly failedTask?: Task;
}

/** How one run of a job stands, by default the latest. */
export function jobOutcome(
  tx: ReadTx,
  service: Service,
  iteration = latestIteration(service),
): JobOutcome {
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter((task) => iterationOf(task) === iteration)
    .sort(byAge);
  const slots = groupBy(tasks, (task) => slotKey(service, task));
  const incomplete = [...slots].filter(([, slot]) => !isComplete(slot));
  const completed = slots.size - incomplete.length;
  const mode = service.spec?.mode;
  let wanted: number;
  let failed: typeof incomplete;
  /** The orchestrator has more slots to start. */
  let hasMore: boolean;
  if (mode?.$case === 'replicatedJob') {
    const { totalCompletions, maxConcurrent } = mode.replicatedJob;
    wanted = totalCompletions;
    if (completed >= wanted) return { state: 'succeeded', completed, wanted, error: '' };
    failed = incomplete.filter(([, slot]) => isExhausted(slot));
    hasMore = failed.length < Math.min(maxConcurrent, wanted - completed);
  } else {
    const nodes = [...tx.all('node')].filter((node) => acceptsTasks(service, node));
    const eligible = new Set(nodes.map(({ id }) => id));
    wanted = new Set([...eligible, ...slots.keys()]).size;
    if (completed === wanted && wanted > 0) {
      return { state: 'succeeded', completed, wanted, error: '' };
    }
    failed = incomplete.filter(([nodeId, slot]) => isExhausted(slot) || !eligible.has(nodeId));
    hasMore = completed + failed.length < wanted;
  }
  const failedTask = failed.at(-1)?.[1].at(-1);
  if (!failedTask || hasMore || incomplete.some(([, slot]) => slot.some(isRunnable))) {
    return { state: 'running', completed, wanted, error: '' };
  }
  return { state: 'failed', completed, wanted, error: errorOf(tx, failedTask), failedTask };
}

/** Whether the latest run had another spec than `job`, as after a stack's rollback. */
export function hasOutdatedRun(tx: ReadTx, job: Service): boolean {
  if (!isJob(job) || job.cronStatus) return false;
  const last = tx
    .find('task', { serviceId: job.id })
    .filter((task) => iterationOf(task) === latestIteration(job))
    .sort(byAge)
    .at(-1);
  return last !== undefined && isOld(tx, job, last);
}

function errorOf(tx: ReadTx, task: Task): string {
  const { status, nodeId } = task;
  const cause = isStoppedByUser(task)
    ? 'a user stopped its container'
    : 'its node became unavailable';
  const error = status?.err || `the task was interrupted: ${cause}`;
  return nodeId ? `${error} (on ${nodeName(tx, nodeId)})` : error;
}

export function isComplete(tasks: readonly Task[]): boolean {
  return tasks.some(hasSucceeded);
}

/** The spec of a cron job's runs. Retries are never unlimited: a failing run would block all later ones. */
export function runSpecOf(spec: ServiceSpec): ServiceSpec {
  const { task } = spec;
  if (!task || task.restart?.maxAttempts) return spec;
  const condition = RestartPolicy_RestartCondition.ON_FAILURE;
  const restart = { condition, ...task.restart, maxAttempts: DEFAULT_RETRIES };
  const limited = runSpecs.get(spec) ?? { ...spec, task: { ...task, restart } };
  runSpecs.set(spec, limited);
  return limited;
}

/** Every update of a job without a schedule runs it again. */
export function nextIteration(service: Service, now: number): Service['jobStatus'] {
  const index = latestIteration(service) + 1;
  return { jobIteration: { index }, lastExecution: new Date(now) };
}

export function latestIteration({ jobStatus }: Service): number {
  return jobStatus?.jobIteration?.index ?? 0;
}
