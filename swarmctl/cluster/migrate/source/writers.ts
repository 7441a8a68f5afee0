// Stops and restarts the services that write to the data.
import { isDeepStrictEqual } from 'node:util';
import type { ServiceObject, ServiceSpec } from '../../../../common/api/docker/objects.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { filtersQuery } from '../../../client/client.ts';
import { poll } from '../../../client/poll.ts';
import { jsonLines } from '../../../output/json-lines.ts';
import { type Container, isActive, type StringMap, serviceIdOf, writesTo } from '../model.ts';
import type { Batch, Writer } from '../plan/batch.ts';
import { listed } from '../plan/scope.ts';
import { stoppedSpec } from '../plan/stopping.ts';
import { hasEnded, lastTasks, type Workload, workloadOf } from '../plan/workloads.ts';
import { engineOf, type Session, sourceTasks } from '../session.ts';
import { NodeFiles } from './files.ts';

const SIGKILL_STATUS = '137';

/** Throws if the plan no longer says where the service's data is. */
export async function requireUnchanged(session: Session, workload: Workload): Promise<void> {
  const { name, service, replicas, state } = workload;
  const tasks = lastTasks(await sourceTasks(session, service.ID));
  const isInPlace =
    tasks.length === replicas.length &&
    replicas.every(({ nodeId, taskId, anonymous }, index) =>
      Object.keys(anonymous).length > 0
        ? tasks[index]?.ID === taskId
        : tasks[index]?.NodeID === nodeId,
    );
  if (
    !isDeepStrictEqual((await inspect(session, workload)).Spec, service.Spec) ||
    (state === 'live' && !isInPlace)
  )
    throw new CliError(
      `${name} has changed at the source since the plan was made: repeat the command`,
    );
}

export async function stopWriter(session: Session, { workload }: Writer): Promise<void> {
  for (const { nodeId, anonymous } of workload.replicas) {
    for (const name of Object.values(anonymous))
      await new NodeFiles(engineOf(session, nodeId).api).keepVolume(name);
  }
  await update(session, await inspect(session, workload), stoppedSpec(workload));
}

/** Does nothing to a service that is not stopped. */
export async function restartWriter(
  session: Session,
  { workload, wayBack }: Writer,
): Promise<void> {
  const service = await inspect(session, workload);
  if (workloadOf(session.source, service).state !== 'stopped') return;
  // Docker would start the new task beside one that is still shutting down.
  await waitUntilStopped(session, { writers: [{ workload, wayBack }], copies: [] });
  await update(session, await inspect(session, workload), wayBack.spec);
}

export async function waitUntilStopped(
  session: Session,
  batch: Pick<Batch, 'writers' | 'copies'>,
): Promise<void> {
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
  { writers, copies }: Pick<Batch, 'writers' | 'copies'>,
): Promise<string[]> {
  const names: string[] = [];
  for (const { workload } of writers) {
    const tasks = await sourceTasks(session, workload.service.ID);
    const isStopped =
      workloadOf(session.source, await inspect(session, workload)).state === 'stopped';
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

/** Whether a task ended by SIGKILL. Docker removes a scaled-down task, so only its node's events tell. */
export async function wasKilled(session: Session, { replicas }: Workload): Promise<boolean> {
  for (const { nodeId, taskId } of replicas) {
    const { api } = engineOf(session, nodeId);
    const { SystemTime } = await api.get<{ SystemTime: string }>('/info');
    const filters = filtersQuery(['event=die', `label=com.docker.swarm.task.id=${taskId}`]);
    const query = { since: 1, until: (Date.parse(SystemTime) / 1000).toFixed(3), ...filters };
    const events = await api.stream('GET', '/events', { query });
    for await (const { Actor } of jsonLines<{ Actor: { Attributes: StringMap } }>(events))
      if (Actor.Attributes['exitCode'] === SIGKILL_STATUS) return true;
  }
  return false;
}

function inspect({ manager }: Session, { service }: Workload): Promise<ServiceObject> {
  return manager.get<ServiceObject>(`/services/${service.ID}`);
}

async function update(
  { manager }: Session,
  { ID, Version }: ServiceObject,
  body: ServiceSpec,
): Promise<void> {
  await manager.post(`/services/${ID}/update`, { body, query: { version: Version.Index } });
}
