import { deviceSettings } from '../../../common/docker/networks/endpoint-options.ts';
import { isIngressPort, toGossipPort } from '../../../common/edge/published-ports.ts';
import { dialPortsOf } from '../../../common/edge/routed-ports.ts';
import { PRIMARY_NETWORK_LABEL } from '../../../common/workloads/service-names.ts';
import { driverOf, type EndpointConfig, networkConfigOf } from '../../../netdriver/index.ts';
import type { NetworkAttachment, Task } from '../../../proto/gen/swarm/objects.ts';

/** That each node has by itself, and that the swarm only names. */
const PREDEFINED = ['bridge', 'host'];

export function isPredefined({ network }: NetworkAttachment): boolean {
  return PREDEFINED.includes(network?.spec?.annotations?.name ?? '');
}

/** The endpoints of a service's task on networks that the swarm defines, in interface order. */
export function taskEndpoints(task: Task, newEndpointId: () => string): EndpointConfig[] {
  return task.networks
    .filter((attachment) => !isPredefined(attachment))
    .sort((a, b) => rankOf(task, a) - rankOf(task, b))
    .map((attachment) => ({
      endpointId: newEndpointId(),
      ...attachmentEndpoint(attachment),
      ...serviceOn(task, attachment),
      ...deviceSettings(attachment.driverAttachmentOpts),
      taskId: task.id,
    }));
}

/** The ingress network is last: peers must reach a server that binds the address of `eth0` or of the hostname. */
function rankOf({ serviceAnnotations }: Task, { network }: NetworkAttachment): number {
  if (network?.spec?.ingress) return 2;
  return network?.spec?.annotations?.name === serviceAnnotations?.labels[PRIMARY_NETWORK_LABEL]
    ? 0
    : 1;
}

/** Between nodes the service is balanced; on a bridge its name finds the tasks of the same node. */
function serviceOn(
  task: Task,
  attachment: NetworkAttachment,
): Pick<EndpointConfig, 'service'> | Pick<EndpointConfig, 'aliases'> {
  if (attachment.network && driverOf(attachment.network) === 'overlay') {
    return { service: endpointService(task, attachment) };
  }
  return { aliases: [task.serviceAnnotations?.name ?? '', ...attachment.aliases].filter(Boolean) };
}

/** One attachment without what only services have. */
export function attachmentEndpoint(
  attachment: NetworkAttachment,
): Pick<EndpointConfig, 'network' | 'addresses' | 'aliases' | 'grant'> {
  if (!attachment.network) throw new TypeError('an attachment must carry its network');
  return {
    network: networkConfigOf(attachment.network),
    addresses: attachment.addresses,
    aliases: [],
    grant: Buffer.from(attachment.grant).toString('base64'),
  };
}

function endpointService(task: Task, attachment: NetworkAttachment): EndpointConfig['service'] {
  const networkId = attachment.network?.id;
  const virtualIp = task.endpoint?.virtualIps.find((vip) => vip.networkId === networkId)?.addr;
  const routedPorts = attachment.network?.spec?.ingress ? dialPortsOf(task.endpoint) : [];
  return {
    id: task.serviceId,
    name: task.serviceAnnotations?.name ?? '',
    virtualIp: virtualIp?.split('/')[0] ?? '',
    aliases: attachment.aliases,
    ingressPorts: attachment.network?.spec?.ingress
      ? (task.endpoint?.ports ?? []).filter(isIngressPort).map(toGossipPort)
      : [],
    ...(routedPorts.length > 0 && { routedPorts }),
  };
}
