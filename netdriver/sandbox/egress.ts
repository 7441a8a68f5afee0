import { isOrdinal } from '../../common/net/dual-stack.ts';
import { endpointIpv6 } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import type { Gateway } from '../bridge/gateway.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { PortPublisher } from '../bridge/port-publisher.ts';
import type { Kernel } from '../kernel/types.ts';
import { freeIfname, setUpDevice } from './devices.ts';
import type { Sandbox } from './sandbox.ts';
import { defaultRoutes, wantedEgress } from './sandbox-plan.ts';

interface Components {
  readonly kernel: Kernel;
  readonly gateway: Gateway;
  readonly firewall: HostFirewall;
  readonly ports: PortPublisher;
}

/** The default gateways of sandboxes, and the host ports that are forwarded through them. */
export class Egress {
  readonly #components: Components;
  /** The IDs of adopted sandboxes that no longer need the gateway bridge. */
  readonly #unusedGateways: string[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  /** Makes the default route and the published ports follow the endpoints that are left. */
  async update(sandbox: Sandbox, { keepRoute = false, isAdopting = false } = {}): Promise<void> {
    const { kernel, gateway } = this.#components;
    const next = wantedEgress(sandbox);
    const old = sandbox.egress;
    if (next === 'gateway' && old && !old.networkId) {
      if (!keepRoute) await kernel.apply(sandbox.netns, defaultRoutes(sandbox, old));
      await this.#publish(sandbox);
      return;
    }
    if (next !== 'gateway') {
      sandbox.egress = next;
    } else {
      const ifname = freeIfname(kernel, sandbox);
      const { netns } = sandbox;
      const name = sandbox.config.containerName;
      const endpoint = await gateway.attach(sandbox.id, name, { netns, ifname });
      sandbox.egress = { networkId: undefined, ifname, ...endpoint };
      setUpDevice(kernel, sandbox, { ifname });
    }
    // An earlier release gave internal tasks other gateways, and their routes go with them.
    if (sandbox.egress && (!keepRoute || sandbox.isInternal)) {
      await kernel.apply(sandbox.netns, defaultRoutes(sandbox, sandbox.egress));
    }
    await this.#publish(sandbox);
    if (!old || old.networkId) return;
    if (isAdopting) this.#unusedGateways.push(sandbox.id);
    else await gateway.detach(sandbox.id);
  }

  /** Call once all sandboxes are adopted: the gateway bridge is deleted with its last known endpoint. */
  async finishAdoption(): Promise<void> {
    for (const id of this.#unusedGateways.splice(0)) await this.#components.gateway.detach(id);
  }

  /** Host ports are forwarded to the sandbox's egress address. */
  async #publish({ id, egress, isInternal }: Sandbox): Promise<void> {
    const ip = isOrdinal(egress?.address ?? '') ? '' : ipOf(egress?.address ?? '');
    const ipv6Egress = egress?.ipv6 ?? egress;
    const ipv6 = ipv6Egress && endpointIpv6(ipv6Egress, ipv6Egress);
    const replyOnly = isInternal && egress && !egress.networkId ? [ip, ipv6 ?? []].flat() : [];
    await this.#components.firewall.setReplyOnly(id, replyOnly);
    await this.#components.ports.publish(id, ip, ipv6 ?? '');
  }
}
