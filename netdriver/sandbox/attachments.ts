// Attaches a sandbox's endpoint to its bridge or overlay.

import type { UndoStack } from '../../common/async/undo.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { ipOf, macOf } from '../base/ipv4.ts';
import type { EndpointConfig } from '../base/types.ts';
import type { Bridges } from '../bridge/bridges.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';
import type { Kernel } from '../kernel/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { freeIfname } from './devices.ts';
import { overlayEndpoint, withAllocation } from './endpoint-records.ts';
import type { Sandbox, SandboxEndpoint } from './sandbox.ts';

interface Components {
  readonly kernel: Kernel;
  readonly overlays: Overlays;
  readonly networks: LocalNetworks;
  readonly bridges: Bridges;
}

export async function attachEndpoint(
  components: Components,
  sandbox: Sandbox,
  config: EndpointConfig,
  undo: UndoStack,
): Promise<SandboxEndpoint> {
  const { network, endpointId } = config;
  if (network.driver === 'host' || network.driver === 'null') {
    return { config, ifname: '', address: '', mac: '', gateway: '' };
  }
  await nextTurn();
  const { kernel, bridges, networks, overlays } = components;
  const ifname = freeIfname(kernel, sandbox, config);
  const { netns } = sandbox;
  const [address = ''] = config.addresses;
  undo.push(() => kernel.deleteLinks(netns, [ifname]));
  if (network.driver === 'bridge') {
    const name = sandbox.config.containerName;
    const { macAddress: mac = '', linkLocal, ipv6Address } = config;
    const request = { endpointId, name, address, ipv6Address, linkLocal, mac, netns, ifname };
    const made = await bridges.attach(network, request);
    undo.push(() => bridges.detach(network, endpointId));
    // A swarm-scoped bridge gets its subnet on this node when it is first attached.
    const here = networks.get(network.id) ?? network;
    return { config: { ...withAllocation(config, made), network: here }, ifname, ...made };
  }
  const endpoint = { config, ifname, address, mac: macOf(ipOf(address)), gateway: '' };
  await overlays.attach(network, overlayEndpoint(sandbox, endpoint));
  undo.push(() => overlays.detach(network.id, endpointId));
  return endpoint;
}

export function detachEndpoint(components: Components, { config }: SandboxEndpoint): Promise<void> {
  const { bridges, overlays } = components;
  return config.network.driver === 'bridge'
    ? bridges.detach(config.network, config.endpointId)
    : overlays.detach(config.network.id, config.endpointId);
}

/** Throws SWM_PERMISSION_DENIED if the sandbox's network mode excludes the network. */
export function checkMode(sandbox: Sandbox, { network }: EndpointConfig): void {
  const { mode } = sandbox.config;
  const hasDevice = network.driver === 'bridge' || network.driver === 'overlay';
  if (mode === 'container' && !hasDevice) {
    throw new SwarmError(
      'SWM_PERMISSION_DENIED',
      `container cannot be connected to the ${network.name} network while it is connected to other networks`,
    );
  }
  if (mode === 'host' && hasDevice) {
    throw new SwarmError(
      'SWM_PERMISSION_DENIED',
      'container sharing network namespace with another container or host cannot be connected ' +
        'to any other network',
    );
  }
  if (mode === 'none' && hasDevice) {
    throw new SwarmError(
      'SWM_PERMISSION_DENIED',
      'container cannot be connected to multiple networks with one of the networks in private ' +
        '(none) mode',
    );
  }
}
