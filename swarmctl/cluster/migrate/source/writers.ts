// Watches the services that write to the data at the source.

import { isDeepStrictEqual } from 'node:util';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { poll } from '../../../client/poll.ts';
import { type Container, isActive, serviceIdOf, writesTo } from '../model.ts';
import type { Writer } from '../plan/batch.ts';
import type { VolumeCopy } from '../plan/data-plan.ts';
import { listed } from '../plan/scope.ts';
import { hasEnded, lastTasks, type Workload, workloadOf } from '../plan/workloads.ts';
import type { Session } from '../session.ts';

export const SIGKILL_STATUS = 137;

interface WatchedData {
  readonly writers: readonly Writer[];
  readonly copies: readonly Pick<VolumeCopy, 'from'>[];
}

/** Throws if the plan no longer says where the service's data is. */
export async function requireUnchanged(session: Session, workload: Workload): Promise<void> {
  const { name, service, replicas, state } = workload;
  const now = await session.control.inspect(service.ID);
  const tasks = lastTasks(now.tasks);
  const isInPlace =
    tasks.length === replicas.length &&
    replicas.every(({ nodeId, taskId, anonymous }, index) =>
      Object.keys(anonymous).length > 0
        ? tasks[index]?.ID === taskId
        : tasks[index]?.NodeID === nodeId,
    );
  if (!isDeepStrictEqual(now.service.Spec, service.Spec) || (state === 'live' && !isInPlace))
    throw new CliError(
      `${name} has changed at the source since the plan was made: repeat the command`,
    );
}

/** Leaves the services alone that are not stopped. */
export async function restartWriters(session: Session, all: readonly Writer[]): Promise<void> {
  const { control, source } = session;
  const writers: Writer[] = [];
  for (const writer of all) {
    const workload = workloadOf(
      source,
      (await control.inspect(writer.workload.service.ID)).service,
    );
    if (workload.state === 'stopped') writers.push({ ...writer, workload });
  }
  // Docker would start the new task beside one that is still shutting down.
  await control.stop(session, writers);
  await waitUntilStopped(session, { writers, copies: [] });
  await control.start(session, writers);
}

export async function waitUntilStopped(session: Session, batch: WatchedData): Promise<void> {
  const graceNs = batch.writers.map(
    ({ workload }) => workload.spec.TaskTemplate.ContainerSpec?.StopGracePeriod ?? 0,
  );
  const deadline =
    performance.now() + Math.max(0, ...graceNs) / 1e6 + IMPORT_LIMITS.stop.max * 1000;
  for await (const names of poll(() => activeWriters(session, batch))) {
    if (names.length === 0) return;
    if (performance.now() > deadline)
      throw new CliError(`${listed(names)} did not stop at the source`);
  }
}

/** The services and containers that may write. The nodes are asked too, since managers lag behind. */
export async function activeWriters(
  session: Session,
  { writers, copies }: WatchedData,
): Promise<string[]> {
  const names: string[] = [];
  for (const { workload } of writers) {
    const { service, tasks } = await session.control.inspect(workload.service.ID);
    const isStopped = workloadOf(session.source, service).state === 'stopped';
    if (
      !isStopped ||
      tasks.some((task) => task.DesiredState === 'running' && task.NodeID && !hasEnded(task))
    )
      names.push(workload.name);
  }
  for (const [nodeId, { api }] of session.engines) {
    for (const container of await api.get<Container[]>('/containers/json')) {
      const isTask =
        isActive(container) &&
        writers.some(({ workload }) => workload.service.ID === serviceIdOf(container));
      if (
        isTask ||
        copies.some(({ from }) => from.nodeId === nodeId && writesTo(container, from.name))
      )
        names.push(container.Names[0]?.slice(1) ?? container.Id);
    }
  }
  return names;
}

/** Waits until the service runs `count` tasks, or they have completed. */
export async function waitUntilRunning(
  { control, source }: Session,
  { name, service }: Workload,
  count: number,
): Promise<void> {
  const deadline = performance.now() + IMPORT_LIMITS.start.max * 1000;
  let before: string[] = [];
  for await (const { tasks } of poll(() => control.inspect(service.ID))) {
    const wanted = tasks.filter(({ DesiredState }) => DesiredState === 'running');
    const running = wanted
      .filter(({ Status }) => ['running', 'complete'].includes(Status.State))
      .map(({ ID }) => ID);
    // Seen twice, since a crashing task runs for a moment.
    if (running.filter((id) => before.includes(id)).length >= count) return;
    before = running;
    // A container that Docker will restart counts as running, so this one has ended for good.
    const hasFailed = source.project && wanted.some(({ Status }) => Status.State === 'failed');
    if (hasFailed || performance.now() > deadline)
      throw new CliError(`${name} does not keep running at the source: see its logs there`);
  }
}
