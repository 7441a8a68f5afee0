import { KeyedLock } from '../../common/async/keyed-lock.ts';
import { allOf, type UndoStack, undoing } from '../../common/async/undo.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { SwarmError } from '../../common/errors.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { endpointIpv6, hasIpv6, ipv4SubnetsOf, ipv6For } from '../base/dual-stack.ts';
import { ipOf, macOf } from '../base/ipv4.ts';
import type { Bridges } from '../bridge/bridges.ts';
import type { Gateway } from '../bridge/gateway.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';
import type { PortPublisher } from '../bridge/port-publisher.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import { HOST, type Kernel, type LinkOp } from '../kernel/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { configureOps, isEnlarged } from '../overlay/plan.ts';
import { differences } from '../reconcile/differences.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { restore } from '../reconcile/restore.ts';
import type { Records } from '../records/records.ts';
import { RESOLVER_ADDRESS } from '../resolver/resolv-conf.ts';
import type { EndpointConfig } from '../types.ts';
import { clientRouteOps, clientRoutesIn, routedNodes } from './client-routes.ts';
import { freeIfname, refuseUnknownSysctls, setUpDevice } from './devices.ts';
import { overlayEndpoint, withAllocation } from './endpoint-records.ts';
import type { NameDirectory } from './name-directory.ts';
import type { Resolvers } from './resolvers.ts';
import type { Sandbox, SandboxEndpoint } from './sandbox.ts';
import {
  defaultRoutes,
  ingressSysctls,
  returnPlan,
  sandboxPlan,
  wantedEgress,
} from './sandbox-plan.ts';
import { sandboxRulesets } from './sandbox-rules.ts';

/** As Docker sets them: programs bind low ports and ping without privileges. */
const SYSCTLS = {
  'net.ipv4.ip_unprivileged_port_start': '0',
  'net.ipv4.ping_group_range': '0 2147483647',
  // Of devices to come: most networks are IPv4, and router solicitations would only be noise on them.
  'net.ipv6.conf.default.disable_ipv6': '1',
} as const;

interface Components {
  readonly kernel: Kernel;
  readonly overlays: Overlays;
  readonly networks: LocalNetworks;
  readonly bridges: Bridges;
  readonly gateway: Gateway;
  readonly firewall: HostFirewall;
  readonly ports: PortPublisher;
  readonly records: Records;
  readonly names: NameDirectory;
  readonly resolvers: Resolvers;
}

/**
 * Connects sandboxes to networks, inside and outside of their namespaces. Each operation begins in its
 * own turn of the event loop: a netlink call is short, but those of thirty containers that start at once
 * would otherwise run one after the other without a pause.
 */
export class Wiring {
  readonly #components: Components;
  /** By container: what is wired is not repaired while it changes. */
  readonly #wiring = new KeyedLock();
  readonly #routing = new KeyedLock();
  #ordersMarks = false;
  /** The IDs of adopted sandboxes that no longer need the gateway bridge. */
  readonly #unusedGateways: string[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  async start(): Promise<void> {
    this.#ordersMarks = await this.#components.kernel.nftOrdersMarks();
  }

  async create(sandbox: Sandbox): Promise<void> {
    if (sandbox.netns === HOST) return;
    await nextTurn();
    const { kernel } = this.#components;
    kernel.removeNetns(sandbox.netns);
    await kernel.createNetns(sandbox.netns);
    const wanted = Object.entries(sandbox.config.sysctls).filter(([key]) => key.startsWith('net.'));
    try {
      kernel.setSysctls(sandbox.netns, { ...SYSCTLS, ...Object.fromEntries(wanted) });
      refuseUnknownSysctls(kernel, sandbox);
    } catch (error) {
      kernel.removeNetns(sandbox.netns);
      throw error;
    }
    sandbox.rules = new TableWriter({ kernel }, { netns: sandbox.netns, fresh: true });
  }

  connect(sandbox: Sandbox, config: EndpointConfig): Promise<SandboxEndpoint> {
    const { network } = config;
    if (sandbox.endpoints.has(network.id)) {
      throw new SwarmError(
        'SWM_PERMISSION_DENIED',
        `container ${sandbox.id} is already attached to network ${network.name}`,
      );
    }
    checkMode(sandbox, config);
    return this.#wiring.run(sandbox.id, () =>
      undoing(async (undo) => {
        const endpoint = await this.#attach(sandbox, config, undo);
        if (endpoint.ifname) undo.push(() => this.#updateEgress(sandbox));
        undo.push(() => sandbox.endpoints.delete(network.id));
        sandbox.endpoints.set(network.id, endpoint);
        if (!endpoint.ifname) return endpoint;
        setUpDevice(this.#components.kernel, sandbox, endpoint);
        await this.#updateEgress(sandbox);
        if (network.ingress) await this.#prepareIngress(sandbox, endpoint);
        await this.#components.resolvers.start(sandbox);
        await this.#writeRules(sandbox);
        return endpoint;
      }),
    );
  }

  disconnect(sandbox: Sandbox, endpoint: SandboxEndpoint): Promise<void> {
    return this.#wiring.run(sandbox.id, () => this.#disconnect(sandbox, endpoint));
  }

  /**
   * Puts back what is ours in the container's namespace. A container that may configure it does as it
   * likes, unless its devices are new (`isNew`).
   */
  repair(sandbox: Sandbox, { isNew }: { isNew: boolean }): Promise<readonly Repair[]> {
    const { netns, config } = sandbox;
    const { kernel } = this.#components;
    const restoreAll = () => {
      if (sandbox.endpoints.size === 0 || netns === HOST) return [];
      if (config.configuresNetwork && !isNew) return [];
      const isThere = (ifname: string) => kernel.hasLink(netns, ifname);
      const devices = isNew ? [...sandbox.endpoints.values(), sandbox.egress ?? []].flat() : [];
      for (const one of devices) if (isThere(one.ifname)) setUpDevice(kernel, sandbox, one);
      return restore(kernel, netns, sandboxPlan(sandbox, { ordered: this.#ordersMarks, isThere }));
    };
    return this.#wiring.run(sandbox.id, () => this.#routing.run(sandbox.id, restoreAll));
  }

  /** What is not as it was made in a container's namespace, whether it is going to be repaired or not. */
  differences(sandbox: Sandbox): readonly LinkOp[] {
    const { kernel } = this.#components;
    const { netns } = sandbox;
    if (netns === HOST) return [];
    const isThere = (ifname: string) => kernel.hasLink(netns, ifname);
    const plan = sandboxPlan(sandbox, { ordered: this.#ordersMarks, isThere });
    return differences(plan.ops, kernel.state(netns));
  }

  async #disconnect(sandbox: Sandbox, endpoint: SandboxEndpoint): Promise<void> {
    const { kernel, names, resolvers } = this.#components;
    const { network } = endpoint.config;
    sandbox.endpoints.delete(network.id);
    if (!endpoint.ifname) return;
    if (network.ingress) {
      await this.syncClientRoutes(sandbox, endpoint, new Set());
      await this.#writeRules(sandbox);
    }
    // In this order: a device that is missing while the network has the endpoint would be made again.
    await this.#release(endpoint);
    await kernel.deleteLinks(sandbox.netns, [endpoint.ifname]);
    await this.#updateEgress(sandbox);
    if (sandbox.ingress || sandbox.ports.length > 0) await this.#writeRules(sandbox);
    if (sandbox.resolver && !sandbox.wantsResolver) {
      resolvers.stop(sandbox);
      await this.#writeRules(sandbox);
    }
    names.invalidate(network.id);
  }

  /**
   * Takes everything away at once. The devices go with the namespace, some time after its name:
   * until then they are down, so that the addresses can be given to others.
   */
  remove(sandbox: Sandbox): Promise<void> {
    return this.#wiring.run(sandbox.id, () => this.#remove(sandbox));
  }

  async #remove(sandbox: Sandbox): Promise<void> {
    await nextTurn();
    const { firewall, gateway, names, ports, resolvers } = this.#components;
    const { egress } = sandbox;
    const endpoints = [...sandbox.endpoints.values()];
    resolvers.stop(sandbox);
    sandbox.endpoints.clear();
    sandbox.egress = undefined;
    const devices = [...endpoints.map(({ ifname }) => ifname), egress?.ifname ?? ''].filter(
      Boolean,
    );
    await allOf([
      () => ports.release(sandbox.id),
      () => this.#removeNetns(sandbox, devices),
      () => firewall.setReplyOnly(sandbox.id, []),
      ...endpoints.map((endpoint) => async () => {
        names.invalidate(endpoint.config.network.id);
        if (endpoint.ifname) await this.#release(endpoint);
      }),
      ...(egress && !egress.networkId ? [() => gateway.detach(sandbox.id)] : []),
    ]);
  }

  /** Takes over what an earlier life wired; throws when it is not all there. */
  async adopt(sandbox: Sandbox, endpoints: readonly SandboxEndpoint[]): Promise<void> {
    const { kernel, gateway, bridges, overlays } = this.#components;
    const { netns } = sandbox;
    if (sandbox.netns !== HOST) {
      sandbox.rules = new TableWriter({ kernel }, { netns: sandbox.netns });
    }
    for (const endpoint of endpoints) {
      const { network, endpointId, linkLocal } = endpoint.config;
      sandbox.endpoints.set(network.id, endpoint);
      if (!endpoint.ifname) continue;
      const name = sandbox.config.containerName;
      if (network.driver === 'bridge') {
        await bridges.adopt(network, { endpointId, name, netns, linkLocal, ...endpoint });
      } else {
        await overlays.adopt(network, overlayEndpoint(sandbox, endpoint));
      }
    }
    if (sandbox.netns === HOST) return;
    const found = await gateway.adopt(sandbox.id, sandbox.config.containerName, { netns });
    if (found) sandbox.egress = { networkId: undefined, ...found };
    const { configuresNetwork: keepRoute = false } = sandbox.config;
    await this.#followFamilies(sandbox, { keep: keepRoute });
    await this.#updateEgress(sandbox, { keepRoute, isAdopting: true });
    if (sandbox.ingress) {
      sandbox.clientRoutes = clientRoutesIn(kernel.state(sandbox.netns).rules);
    }
    const hasNewPorts = await this.#components.resolvers.adopt(sandbox);
    await this.#writeRules(sandbox);
    if (hasNewPorts) await this.#forgetFlows(sandbox, [RESOLVER_ADDRESS]);
  }

  /** Call once all sandboxes are adopted: the gateway bridge is deleted with its last known endpoint. */
  async finishAdoption(): Promise<void> {
    for (const id of this.#unusedGateways.splice(0)) await this.#components.gateway.detach(id);
  }

  /** What an earlier version wired may have IPv4 addresses alone. */
  async #followFamilies(sandbox: Sandbox, { keep }: { keep: boolean }): Promise<void> {
    const { kernel } = this.#components;
    const { netns, egress } = sandbox;
    if (keep) {
      const isAlone = kernel.state(netns).ipv6.addresses.every(({ dev }) => dev !== egress?.ifname);
      if (egress && isAlone) sandbox.egress = { ...egress, subnets: ipv4SubnetsOf(egress) };
      return;
    }
    const isThere = (ifname: string) => kernel.hasLink(netns, ifname);
    const { ops } = sandboxPlan(sandbox, { ordered: this.#ordersMarks, isThere });
    const addresses = ops.filter((op) => op.op === 'add-address' && op.address.includes(':'));
    await restore(kernel, netns, { ops: addresses, sysctls: {} });
  }

  /** Makes the default route and the published ports follow the endpoints that are left. */
  async #updateEgress(
    sandbox: Sandbox,
    { keepRoute = false, isAdopting = false } = {},
  ): Promise<void> {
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

  /** Connections to its published ports come to where its way outside begins. */
  async #publish({ id, egress, isInternal }: Sandbox): Promise<void> {
    const ip = isOrdinal(egress?.address ?? '') ? '' : ipOf(egress?.address ?? '');
    const ipv6Egress = egress?.ipv6 ?? egress;
    const ipv6 = ipv6Egress && endpointIpv6(ipv6Egress, ipv6Egress);
    const replyOnly = isInternal && egress && !egress.networkId ? [ip, ipv6 ?? []].flat() : [];
    await this.#components.firewall.setReplyOnly(id, replyOnly);
    await this.#components.ports.publish(id, ip, ipv6 ?? '');
  }

  /** Gives a container the routes and rules for subnets that were added to the ingress network. */
  followIngress(sandbox: Sandbox): Promise<void> {
    const { kernel, overlays } = this.#components;
    const follow = async () => {
      const old = sandbox.ingress;
      const current = old && overlays.get(old.config.network.id)?.network;
      if (!old || !current || !isEnlarged(old.config.network, current)) return;
      const subnets = hasIpv6(old.config.network) ? current.subnets : ipv4SubnetsOf(current);
      const network = { ...old.config.network, subnets };
      const next = { ...old, config: { ...old.config, network } };
      sandbox.endpoints.set(network.id, next);
      const device = { ...next, ordered: this.#ordersMarks };
      await kernel.tryApply(sandbox.netns, [
        ...configureOps(network, next).filter(({ op }) => op === 'set-route'),
        ...clientRouteOps(new Set(), sandbox.clientRoutes, device).additions,
      ]);
      await this.#writeRules(sandbox);
    };
    return this.#wiring.run(sandbox.id, () => this.#routing.run(sandbox.id, follow));
  }

  /** Answers must find the way back to every node's ingress endpoint. */
  syncClientRoutes(
    sandbox: Sandbox,
    ingress: SandboxEndpoint,
    addresses: ReadonlySet<string>,
  ): Promise<void> {
    const { kernel } = this.#components;
    return this.#routing.run(sandbox.id, async () => {
      // The network may have been enlarged while this call waited.
      const device = { ...(sandbox.ingress ?? ingress), ordered: this.#ordersMarks };
      const ops = clientRouteOps(sandbox.clientRoutes, addresses, device);
      await kernel.tryApply(sandbox.netns, ops.removals);
      await kernel.apply(sandbox.netns, ops.additions);
      sandbox.clientRoutes = addresses;
    });
  }

  /** The ingress endpoints to have routes to, from the rows of the ingress network. */
  ingressEndpoints(networkId: string): ReadonlySet<string> {
    return routedNodes(this.#components.records.of(networkId).nodeAddresses());
  }

  async #attach(
    sandbox: Sandbox,
    config: EndpointConfig,
    undo: UndoStack,
  ): Promise<SandboxEndpoint> {
    const { network, endpointId } = config;
    if (network.driver === 'host' || network.driver === 'null') {
      return { config, ifname: '', address: '', mac: '', gateway: '' };
    }
    await nextTurn();
    const { kernel, bridges, networks, overlays } = this.#components;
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
      // One of the swarm has got its subnet on this node.
      const here = networks.get(network.id) ?? network;
      return { config: { ...withAllocation(config, made), network: here }, ifname, ...made };
    }
    const endpoint = { config, ifname, address, mac: macOf(ipOf(address)), gateway: '' };
    await overlays.attach(network, overlayEndpoint(sandbox, endpoint));
    undo.push(() => overlays.detach(network.id, endpointId));
    return endpoint;
  }

  async #removeNetns({ netns }: Sandbox, devices: readonly string[]): Promise<void> {
    if (netns === HOST) return;
    const { kernel } = this.#components;
    await kernel.tryApply(
      netns,
      devices.map((name) => ({ op: 'set-link', name, up: false })),
    );
    kernel.removeNetns(netns);
  }

  #release({ config }: SandboxEndpoint): Promise<void> {
    const { bridges, overlays } = this.#components;
    return config.network.driver === 'bridge'
      ? bridges.detach(config.network, config.endpointId)
      : overlays.detach(config.network.id, config.endpointId);
  }

  async #prepareIngress(sandbox: Sandbox, endpoint: SandboxEndpoint): Promise<void> {
    this.#components.kernel.setSysctls(sandbox.netns, ingressSysctls(endpoint.ifname));
    const addresses = this.ingressEndpoints(endpoint.config.network.id);
    await this.syncClientRoutes(sandbox, endpoint, addresses);
  }

  async #writeRules(sandbox: Sandbox): Promise<void> {
    const { ingress } = sandbox;
    if (sandbox.needsReturnRoutes) await this.#addReturnRoutes(sandbox);
    await sandbox.rules?.set(...sandboxRulesets(sandbox));
    if (!ingress) return;
    const [old, outside] = [sandbox.outside, ipOf(sandbox.egress?.address ?? '')];
    sandbox.outside = outside;
    if (!old || old === outside) return;
    const ip = ipOf(ingress.address);
    await this.#forgetFlows(sandbox, [ip, ipv6For(ingress.config.network, ip) ?? []].flat());
  }

  async #addReturnRoutes(sandbox: Sandbox): Promise<void> {
    const { kernel } = this.#components;
    const plan = returnPlan(sandbox, (ifname) => kernel.hasLink(sandbox.netns, ifname));
    await restore(kernel, sandbox.netns, plan).catch((error) => {
      // Such a container may have removed the address that these routes need.
      if (!sandbox.config.configuresNetwork) throw error;
    });
  }

  /** Datagrams are led to where the first of their flow was, whatever the rules say by now. */
  #forgetFlows({ netns }: Sandbox, destinations: readonly string[]): Promise<void> {
    return this.#components.kernel.deleteFlows(
      netns,
      destinations.map((originalDestination) => ({ protocol: 'udp', originalDestination })),
    );
  }
}

function checkMode(sandbox: Sandbox, { network }: EndpointConfig): void {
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
