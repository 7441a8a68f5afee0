import type { FastifyRequest } from 'fastify';
import type { KnownVolume } from '../../../manager/index.ts';
import type { SwarmNodeApi } from '../node-api.ts';

export interface ContainerIdentity {
  readonly id: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** What authorization needs to know of the engines behind an API: this node's, or those of all nodes. */
export interface Engines {
  container(request: FastifyRequest, ref: string): Promise<ContainerIdentity>;
  exec(
    request: FastifyRequest,
    id: string,
  ): Promise<{ readonly containerId: string; readonly isPrivileged: boolean }>;
  volumes(request: FastifyRequest): Promise<readonly KnownVolume[]>;
}

/** Services run on any node, so volumes come from `clusterVolumes` where the cluster API is on. */
export function localEngines(
  node: SwarmNodeApi,
  clusterVolumes?: (request: FastifyRequest) => ReturnType<Engines['volumes']> | undefined,
): Engines {
  return {
    async container(_request, ref) {
      const { id, name, config } = node.engine.get(ref);
      return { id, name, labels: config.Labels ?? {} };
    },
    async exec(_request, id) {
      const { ContainerID, ProcessConfig } = node.engine.execInspect(id);
      return { containerId: ContainerID, isPrivileged: ProcessConfig.privileged };
    },
    async volumes(request) {
      return (await clusterVolumes?.(request)) ?? node.engine.volumes.list();
    },
  };
}
