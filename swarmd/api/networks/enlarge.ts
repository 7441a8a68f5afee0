import type { FastifyRequest } from 'fastify';
import { invalid } from '../../../common/base/errors.ts';
import { routeConflicts } from '../../../manager/index.ts';
import { controlFor } from '../control.ts';
import { requireManager } from '../guards.ts';
import { fromManager } from '../http/errors.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import { findNetwork, knownNetworks } from './directory.ts';

/** Resolves with the added IPv4 subnet, which the leader chooses if `subnet` is empty. */
export async function enlargeNetwork(
  node: SwarmNodeApi,
  request: FastifyRequest,
  ref: string,
  subnet: string,
): Promise<{ Subnet: string; Warnings: string[] }> {
  const manager = requireManager(node);
  const { id, name, scope } = findNetwork(await knownNetworks(node), ref);
  if (scope !== 'swarm') throw invalid(`only the ingress network can be enlarged, not ${name}`);
  const { network } = await fromManager(
    controlFor(manager, request).enlargeNetwork({ id, subnet }),
  );
  const added = network.ipam?.configs.findLast((config) => !config.subnet.includes(':'));
  return {
    Subnet: added?.subnet ?? '',
    Warnings: manager.readLocal((tx) => routeConflicts(tx, [network])),
  };
}
