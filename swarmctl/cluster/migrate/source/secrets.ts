// Docker's API withholds the values of secrets, but a node has them on a tmpfs while a task runs.
import { posix } from 'node:path';
import type {
  ServiceObject,
  ServiceSpec,
  TaskObject,
} from '../../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ApiError, filtersQuery, ignoreNotFound } from '../../../client/client.ts';
import { poll } from '../../../client/poll.ts';
import { type Container, type FileObject, serviceIdOf } from '../model.ts';
import { listed } from '../plan/scope.ts';
import { hasEnded } from '../plan/workloads.ts';
import { engineOf, type Session, sourceTasks } from '../session.ts';
import { NodeFiles, TEMPORARY, TEMPORARY_FILTER } from './files.ts';

const SLEEP = '/bin/sleep';
const FALLBACK_IMAGE = 'busybox:latest';
/** Ends the helper's task if the import is killed. */
const HELPER_SECONDS = 900;

/** The values by secret ID. They exist only in memory. */
export async function readSecrets(
  session: Session,
  secrets: readonly FileObject[],
): Promise<Map<string, Buffer>> {
  const values = new Map<string, Buffer>();
  if (secrets.length === 0) return values;
  const tasks = await session.manager.get<TaskObject[]>(
    '/tasks',
    filtersQuery(['desired-state=running']),
  );
  const running = tasks.filter(
    ({ Status, NodeID = '' }) => Status.State === 'running' && session.engines.has(NodeID),
  );
  for (const { ID } of secrets) {
    const task = running.find(({ Spec }) =>
      Spec.ContainerSpec?.Secrets?.some(({ SecretID }) => SecretID === ID),
    );
    // The task may have ended meanwhile. Any other failure recurs with the helper, which reports it.
    const value = task && (await readFrom(session, task, ID).catch(() => undefined));
    if (value) values.set(ID, value);
  }
  const others = secrets.filter(({ ID }) => !values.has(ID));
  if (others.length === 0) return values;
  try {
    const task = await startHelper(session, others);
    for (const { ID } of others) values.set(ID, await readFrom(session, task, ID));
    return values;
  } catch (error) {
    throw new CliError(
      `cannot read the secrets ${listed(others.map(({ Spec }) => Spec.Name))}: ${errorMessage(error)}. Create each here with "swarmctl secret create", then add --use-existing NAME`,
    );
  }
}

export async function removeHelperServices({ manager }: Session): Promise<void> {
  for (const { ID } of await manager.get<ServiceObject[]>('/services', TEMPORARY_FILTER))
    await manager.delete(`/services/${ID}`).catch(ignoreNotFound);
}

/** Unlike an exec, this needs no program in the task's image. */
async function readFrom(
  session: Session,
  { NodeID = '', Status }: TaskObject,
  secretId: string,
): Promise<Buffer> {
  const { api, info } = engineOf(session, NodeID);
  const container = Status.ContainerStatus?.ContainerID ?? '';
  const path = posix.join(
    `${info['DockerRootDir']}`,
    'containers',
    container,
    'mounts/secrets',
    secretId,
  );
  const value = await new NodeFiles(api).readFile(path, CLUSTER_LIMITS.secretBytes.max);
  if (!value?.length) throw new CliError(`${path} is empty or too large`);
  return value;
}

async function startHelper(session: Session, secrets: readonly FileObject[]): Promise<TaskObject> {
  const { nodeId, Image } = await imageWithSleep(session);
  const body: ServiceSpec = {
    Name: `swarmctl-import-helper-${Date.now().toString(36)}`,
    Labels: TEMPORARY,
    TaskTemplate: {
      ContainerSpec: {
        Image,
        Command: [SLEEP, `${HELPER_SECONDS}`],
        // The image is another service's, so its process may not read the secrets.
        User: '65534:65534',
        Privileges: { NoNewPrivileges: true },
        StopSignal: 'SIGKILL',
        Healthcheck: { Test: ['NONE'] },
        Secrets: secrets.map(({ ID, Spec }) => ({
          SecretID: ID,
          SecretName: Spec.Name,
          File: { Name: ID, UID: '0', GID: '0', Mode: 0o400 },
        })),
      },
      RestartPolicy: { Condition: 'none' },
      Placement: { Constraints: [`node.id==${nodeId}`] },
    },
  };
  const { ID } = await session.manager.post<{ ID: string }>('/services/create', { body });
  const deadline = performance.now() + IMPORT_LIMITS.helperStart.max * 1000;
  let task: TaskObject | undefined;
  for await ([task] of poll(() => sourceTasks(session, ID))) {
    if (task?.Status.State === 'running') return task;
    if ((task && hasEnded(task)) || performance.now() > deadline) break;
  }
  throw new CliError(
    `the helper service with the image ${Image} did not start (${task?.Status.Err ?? 'timeout'})`,
  );
}

/** Prefers an image that a task already runs, since the source may have no registry. */
async function imageWithSleep({
  engines,
  source,
}: Session): Promise<{ nodeId: string; Image: string }> {
  const active = [...engines].filter(([id]) =>
    source.nodes.some(({ ID, Spec }) => ID === id && Spec.Availability === 'active'),
  );
  for (const [nodeId, { api }] of active) {
    for (const { Id, ImageID } of (
      await api.get<Container[]>('/containers/json', { all: 1 })
    ).filter(serviceIdOf)) {
      try {
        (
          await api.stream('HEAD', `/containers/${Id}/archive`, { query: { path: SLEEP } })
        ).resume();
        return { nodeId, Image: ImageID };
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
      }
    }
  }
  const [nodeId] = active[0] ?? [];
  if (!nodeId) throw new CliError('no reachable source node takes tasks');
  return { nodeId, Image: FALLBACK_IMAGE };
}
