// Stops and starts the services of a Docker Swarm.

import type { ServiceObject } from '../../../../common/api/docker/objects.ts';
import type { ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import { type ApiClient, filtersQuery } from '../../../client/client.ts';
import { jsonLines } from '../../../output/json-lines.ts';
import type { StringMap } from '../model.ts';
import { stoppedSpec } from '../plan/stopping.ts';
import type { Workload } from '../plan/workloads.ts';
import type { Session, SourceControl } from '../session.ts';
import { engineOf, sourceTasks } from '../session.ts';
import { NodeFiles } from './files.ts';
import { SIGKILL_STATUS, waitUntilRunning } from './writers.ts';

export function swarmControl(manager: ApiClient): SourceControl {
  const read = (id: string) => manager.get<ServiceObject>(`/services/${id}`);
  const update = async ({ service }: Workload, body: ServiceSpec) => {
    const { ID, Version } = await read(service.ID);
    await manager.post(`/services/${ID}/update`, { body, query: { version: Version.Index } });
  };
  return {
    inspect: async (id) => ({ tasks: await sourceTasks({ manager }, id), service: await read(id) }),
    async stop(session, writers) {
      for (const { workload } of writers.filter((one) => one.workload.state !== 'stopped')) {
        for (const { nodeId, anonymous } of workload.replicas) {
          for (const name of Object.values(anonymous))
            await new NodeFiles(engineOf(session, nodeId).api).keepVolume(name);
        }
        await update(workload, stoppedSpec(workload, session.target.cluster.ID));
      }
    },
    async start(session, writers) {
      for (const { workload, wayBack } of writers) await update(workload, wayBack.spec);
      for (const { workload } of writers)
        await waitUntilRunning(session, workload, workload.replicas.length);
    },
    wasKilled,
  };
}

/** Docker removes a scaled-down task, so only its node's events tell. */
async function wasKilled(session: Session, { replicas }: Workload): Promise<boolean> {
  for (const { nodeId, taskId } of replicas) {
    const { api } = engineOf(session, nodeId);
    const { SystemTime } = await api.get<{ SystemTime: string }>('/info');
    const filters = filtersQuery(['event=die', `label=com.docker.swarm.task.id=${taskId}`]);
    const query = { since: 1, until: (Date.parse(SystemTime) / 1000).toFixed(3), ...filters };
    const events = await api.stream('GET', '/events', { query });
    for await (const { Actor } of jsonLines<{ Actor: { Attributes: StringMap } }>(events))
      if (Actor.Attributes['exitCode'] === `${SIGKILL_STATUS}`) return true;
  }
  return false;
}
