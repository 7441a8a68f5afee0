// Decides, in the transaction that stores a one-off job, how it relates to the other writers of its data.

import { conflict, type SwarmError } from '../../../common/base/errors.ts';
import { MANY_WRITERS } from '../../../common/data/volume-policy.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { wording } from '../../../common/remedies/advise.ts';
import {
  type Command,
  isDataServer,
  isSameCommand,
} from '../../../common/workloads/same-command.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service, Task, WriterExclusion } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { raiseRequiredLevel, supportsLevel } from '../../model/nodes/cluster-level.ts';
import {
  awaitedJobs,
  isLive,
  JOB_EXCLUSION_FEATURE_LEVEL,
  type Writer,
  writersAmong,
  writtenCopies,
} from '../../model/services/job-exclusion.ts';
import { containerNamed } from '../../model/specs/sidecars.ts';
import { containerIn, nameOf } from '../../model/specs/specs.ts';
import { isUnplaced, stateOf } from '../../model/tasks/tasks.ts';
import { ownerOf } from '../../model/volumes/local-volumes.ts';
import { isDatabaseMount } from '../../model/volumes/many-writers.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';

/**
 * Throws SWM_CONFLICT if `job`, a task that copies `service`, would start a second instance of a process
 * on its data. Only the node knows an image's default command, so the agent repeats the check.
 */
export function admitWriter(tx: WriteTx, service: Service, job: Task): WriterExclusion | undefined {
  const copies = writtenCopies(tx, job);
  const container = containerIn(job.spec);
  if (copies.size === 0 || !container) return undefined;
  const writers = writersAmong(tx, job, neighbours(tx, job, copies.keys())).filter(({ task }) =>
    isUnderWay(tx, task),
  );
  const name = nameOf(service.spec);
  const original = containerNamed(service.spec, job.oneOff?.sidecar ?? '');
  const isOwnCommand = original !== undefined && runsSame(container, original);
  const isRival = ({ task }: Writer) => {
    const isSame = containersIn(task.spec).some((other) => runsSame(container, other));
    if (!task.oneOff) return isSame || (isOwnCommand && task.serviceId === service.id);
    // Two shells or clients may run side by side. The service's command waits as a start does.
    const { sharedWith = [name] } = task.oneOff.exclusion ?? {};
    const isSibling = serviceNameOf(tx, task) === name;
    const isExcluded = isSibling ? !sharedWith.includes(name) : sharedWith.length === 0;
    return isOwnCommand && (isSame || isExcluded);
  };
  const rival = writers.find(isRival);
  if (rival) {
    const mounts = container.mounts.filter(({ source }) => source === rival.data);
    const isDatabase = isDataServer(commandOf(container)) || mounts.some(isDatabaseMount);
    const mayShare = mounts.length > 0 && !isBindName(rival.data) && !isDatabase;
    throw secondWriter(tx, rival, mayShare ? ` Or give the volume ${MANY_WRITERS}.` : '');
  }
  if (!supportsLevel(tx, JOB_EXCLUSION_FEATURE_LEVEL)) return undefined;
  raiseRequiredLevel(tx, JOB_EXCLUSION_FEATURE_LEVEL);
  const running = writers.filter(({ task }) => !task.oneOff);
  return { sharedWith: [...new Set(running.map(({ task }) => serviceNameOf(tx, task)))].sort() };
}

/** The stack's tasks, and those on the nodes that have the data. */
function neighbours(tx: ReadTx, job: Task, names: Iterable<string>): Task[] {
  const claims = [...names].flatMap((volume) => tx.find('claim', { volume }));
  const nodeIds = new Set([job.nodeId, ...claims.map(({ nodeId }) => nodeId)].filter(Boolean));
  const tasks = [
    ...tx.find('task', { stack: stackOf('task', job) ?? '' }),
    ...[...nodeIds].flatMap((nodeId) => tx.find('task', { nodeId })),
  ];
  return [...new Set(tasks)].filter(isLive);
}

/** It runs, or is about to. A task that is still waiting will wait for this job too. */
function isUnderWay(tx: ReadTx, task: Task): boolean {
  if (tx.get('service', task.serviceId)?.stopped) return false;
  if (task.oneOff || stateOf(task) >= TaskState.ASSIGNED) return true;
  return !isUnplaced(task) && awaitedJobs(tx, task).length === 0;
}

function runsSame(a: ContainerSpec, b: ContainerSpec): boolean {
  return repositoryOf(a) === repositoryOf(b) && isSameCommand(commandOf(a), commandOf(b));
}

function commandOf({ command, args }: ContainerSpec): Command {
  return { entrypoint: command, args };
}

function repositoryOf({ image }: ContainerSpec): string {
  return image.replace(/@.*/, '').replace(/:[^/]*$/, '');
}

/** For a pre-start step or a one-off job, the service that it belongs to. */
function serviceNameOf(tx: ReadTx, task: Task): string {
  const service = tx.get('service', task.serviceId);
  return service ? ownerOf(service, task).service : '';
}

function secondWriter(tx: ReadTx, { task, data }: Writer, remedy: string): SwarmError {
  const name = task.serviceAnnotations?.name ?? '';
  const problem = `the command would start a second writer of ${describeData(data)}, beside`;
  if (task.oneOff) {
    const hint = `Wait for that job to end, or run "swarmctl service rm ${name}".${remedy}`;
    return conflict(`${problem} the one-off job ${name}`, hint);
  }
  const [service, stack] = [serviceNameOf(tx, task), stackOf('task', task)];
  const key = service.startsWith(`${stack}_`) ? service.slice(`${stack}_`.length) : service;
  return conflict(
    `${problem} service ${service}`,
    stack
      ? `Name another command, use "swarmctl stack -p ${stack} exec ${key} COMMAND", or first run "swarmctl stack -p ${stack} stop ${key}".${remedy}`
      : `Name another command, or first ${wording({ action: 'stop', service: { name: service, labels: {} } })}.${remedy}`,
  );
}
