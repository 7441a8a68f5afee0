import { checkEndpointOptions, deviceWishes } from '../../common/endpoint-options.ts';
import { VIRTUAL_IP_OPTION } from '../../common/network-options.ts';
import { isIngressPort, placesOf } from '../../common/published-ports.ts';
import type { Network } from '../../proto/gen/swarm/objects.ts';
import {
  type NetworkAttachmentConfig,
  EndpointSpec_ResolutionMode as ResolutionMode,
  type ServiceSpec,
} from '../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../proto/gen/swarm/types.ts';
import { driverOf, isIngress, networkName } from '../allocator/networks.ts';
import { invalid } from './validate-names.ts';
import { PREDEFINED_LABEL } from './validate-network.ts';

export interface WantedAttachment {
  readonly network: Network;
  readonly config: NetworkAttachmentConfig;
}

/** Whether tasks can have these networks, together and with the service's ports. Throws SWM_INVALID_ARGUMENT. */
export function validateAttachments(
  { endpoint }: ServiceSpec,
  attachments: readonly WantedAttachment[],
): void {
  for (const { network, config } of attachments) {
    if (isIngress(network)) {
      const name = networkName(network);
      throw invalid(`Service cannot be explicitly attached to the ingress network "${name}"`);
    }
    checkEndpointOptions(config.driverAttachmentOpts);
    if (
      isPredefined(network) &&
      Object.keys(deviceWishes(config.driverAttachmentOpts)).length > 0
    ) {
      throw invalid(
        `the name and settings of a task's device can be chosen only in user defined networks, not in ${networkName(network)}`,
      );
    }
    if (isPredefined(network) && config.aliases.length > 0) {
      throw invalid(
        `network-scoped alias is supported only for containers in user defined networks, not in ${networkName(network)}`,
      );
    }
  }
  for (const { network, config } of attachments) {
    if (config.driverAttachmentOpts[VIRTUAL_IP_OPTION] === undefined) continue;
    if (driverOf(network) === 'overlay' && endpoint?.mode !== ResolutionMode.DNSRR) continue;
    const name = networkName(network);
    throw invalid(
      `${VIRTUAL_IP_OPTION} is given for network ${name}, where the service has no virtual address`,
      'Leave it out, or use an overlay and the endpoint mode vip.',
    );
  }
  const networks = attachments.map(({ network }) => network);
  if (new Set(networks.map(({ id }) => id)).size < networks.length) {
    throw invalid('a network of the service is given twice');
  }
  if (!networks.some(isHost)) return;
  refuseOthers(networks);
  for (const port of endpoint?.ports ?? []) refuseTranslated(port);
}

function isPredefined({ spec }: Network): boolean {
  return spec?.annotations?.labels[PREDEFINED_LABEL] !== undefined;
}

function isHost(network: Network): boolean {
  return driverOf(network) === 'host';
}

function refuseOthers(networks: readonly Network[]): void {
  const other = networks.find((network) => !isHost(network));
  if (!other) return;
  throw invalid(
    `a service on the network host cannot be on network ${networkName(other)} too`,
    "Its tasks have no network of their own: they use their node's.",
  );
}

/** On the network host nothing stands between a port of the node and that of the task. */
function refuseTranslated(port: PortConfig): void {
  const { publishedPort, targetPort } = port;
  if (isIngressPort(port)) {
    throw invalid(
      `port ${targetPort} cannot be published in ingress mode by a service on the network host`,
      'It is open on each node with a task of the service: publish it with mode=host, or not at all.',
    );
  }
  if (placesOf(port)) {
    throw invalid(
      `port ${targetPort} cannot be published on some addresses by a service on the network host`,
      'Its tasks listen on their node: have the program itself choose the address.',
    );
  }
  if (publishedPort === 0 || publishedPort === targetPort) return;
  throw invalid(
    `port ${targetPort} cannot be published as ${publishedPort} by a service on the network host`,
    'Its tasks listen on the ports of their node: have the program itself use the other port.',
  );
}
