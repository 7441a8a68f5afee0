// A one-off job may use its data as if it were alone, so services that were not running wait for its end.

import { bindName } from '../../../common/data/volume-stamp.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { hasEnded, isRunnable } from '../tasks/tasks.ts';
import { taskVolumes } from '../volumes/claims.ts';
import { areRemote } from '../volumes/copy-state.ts';
import {
  allowsManyWriters,
  dataMounts,
  dataName,
  isOnNodeDisk,
  ownerOf,
  slotVolumesOf,
} from '../volumes/local-volumes.ts';
import { describeData } from '../volumes/obstacles.ts';

export const JOB_EXCLUSION_FEATURE_LEVEL = 4;

/** Another task that writes to the same data. */
export interface Writer {
  readonly task: Task;
  readonly data: string;
}

/** The one-off jobs that have to end before a service's task may start. */
export function awaitedJobs(tx: ReadTx, task: Task): Writer[] {
  const jobs = task.oneOff ? [] : tx.find('task', { excludesWriters: true }).filter(isLive);
  const service = jobs.length > 0 && tx.get('service', task.serviceId);
  if (!service) return [];
  const { service: name } = ownerOf(service, task);
  const excludes = ({ oneOff }: Task) => {
    const { sharedWith = [] } = oneOff?.exclusion ?? {};
    // A job that may run beside the data's server may also run beside that server's client.
    return task.jobIteration ? sharedWith.length === 0 : !sharedWith.includes(name);
  };
  return writersAmong(tx, task, jobs.filter(excludes));
}

/** Why a task waits for `awaitedJobs`, as "problem: remedy". */
export function jobObstacle(tx: ReadTx, task: Task): string | undefined {
  const jobs = awaitedJobs(tx, task);
  if (!jobs[0]) return undefined;
  const names = jobs.map((job) => job.task.serviceAnnotations?.name).sort();
  const [noun, pronoun] = names.length > 1 ? ['jobs', 'them'] : ['job', 'it'];
  return `${describeData(jobs[0].data)} is in use by the one-off ${noun} ${names.join(', ')}: wait for ${pronoun} to end, or run "swarmctl service rm ${names.join(' ')}"`;
}

/** Those of `others` that write to a copy which `task` writes to, or may once both have a node. */
export function writersAmong(tx: ReadTx, task: Task, others: Iterable<Task>): Writer[] {
  const own = writtenCopies(tx, task);
  if (own.size === 0) return [];
  return [...others].flatMap((other) => {
    const shared = [...writtenCopies(tx, other)].find(
      ([name, nodeId]) => own.has(name) && (!nodeId || !own.get(name) || own.get(name) === nodeId),
    );
    return shared && other.id !== task.id ? [{ task: other, data: shared[0] }] : [];
  });
}

/** The node of each local volume and bind source that a task writes to, unless it allows many writers. Empty if unknown. */
export function writtenCopies(tx: ReadTx, task: Task): Map<string, string> {
  const service = tx.get('service', task.serviceId);
  if (!service) return new Map();
  const named = dataMounts(task.spec)
    .filter((mount) => !mount.readonly && isOnNodeDisk(mount))
    .filter((mount) => !allowsManyWriters(service.spec?.task, mount))
    .flatMap((mount) => {
      const { type, source } = mount;
      // A name that depends on the node is the same for two tasks of one node.
      const ofNode = type === MountType.BIND ? bindName(source) : source;
      return dataName(mount, task) ?? (source.includes('.Task.') ? undefined : ofNode) ?? [];
    });

  const owned = task.nodeId ? [] : taskVolumes(tx, task);
  return new Map(
    [...named, ...slotVolumesOf(service, task).map(({ name }) => name)]
      .filter((name) => !areRemote(tx.find('claim', { volume: name })))
      .map((name) => [name, owned.find((one) => one.name === name)?.claim?.nodeId ?? task.nodeId]),
  );
}

export function isLive(task: Task): boolean {
  return isRunnable(task) && !hasEnded(task);
}
