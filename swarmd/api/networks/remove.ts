import type { FastifyRequest } from 'fastify';
import { forbidden } from '../../../common/base/errors.ts';
import type { ApiComponents } from '../components.ts';
import { controlFor } from '../control.ts';
import { requireManager } from '../guards.ts';
import { fromManager } from '../http/errors.ts';
import type { ListedNetwork } from './directory.ts';

export async function removeNetwork(
  { node, events, clock }: ApiComponents,
  request: FastifyRequest,
  network: ListedNetwork,
): Promise<void> {
  if (network.predefined) {
    throw forbidden(`${network.name} is a pre-defined network and cannot be removed`);
  }
  if (network.scope === 'swarm') {
    await fromManager(controlFor(requireManager(node), request).removeNetwork({ id: network.id }));
    return;
  }
  await node.netdriver.removeLocalNetwork(network.id);
  events.publish({
    type: 'network',
    action: 'destroy',
    id: network.id,
    attributes: { name: network.name, type: network.driver },
    scope: 'local',
    timeMs: clock.now(),
  });
}
