import { KeyedLock } from '../../common/async/keyed-lock.ts';
import { allOf, undoing } from '../../common/async/undo.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { hasIpv6, ipv4SubnetsOf } from '../base/dual-stack.ts';
import type { EndpointConfig } from '../base/types.ts';
import type { Bridges } from '../bridge/bridges.ts';
import type { Gateway } from '../bridge/gateway.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';
import type { PortPublisher } from '../bridge/port-publisher.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import { HOST, type Kernel, type LinkOp } from '../kernel/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { configureOps, isEnlarged } from '../overlay/plan.ts';
import { atStage } from '../overlay/tunnels.ts';
import { differences } from '../reconcile/differences.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { restore } from '../reconcile/restore.ts';
import type { Records } from '../records/records.ts';
import { RESOLVER_ADDRESS } from '../resolver/resolv-conf.ts';
import { attachEndpoint, checkMode, detachEndpoint } from './attachments.ts';
import { clientRouteOps, clientRoutesIn, routedNodes } from './client-routes.ts';
import { refuseUnknownSysctls, setUpDevice } from './devices.ts';
import { Egress } from './egress.ts';
import { overlayEndpoint } from './endpoint-records.ts';
import type { NameDirectory } from './name-directory.ts';
import type { Resolvers } from './resolvers.ts';
import { applyRules, deleteUdpFlows } from './rules/apply.ts';
import type { Sandbox, SandboxEndpoint } from './sandbox.ts';
import { ingressSysctls, sandboxPlan } from './sandbox-plan.ts';

/** As Docker sets them: programs bind low ports and ping without privileges. */
const UNPRIVILEGED = {
  'net.ipv4.ip_unprivileged_port_start': '0',
  'net.ipv4.ping_group_range': '0 2147483647',
} as const;
const SYSCTLS = {
  ...UNPRIVILEGED,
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
  readonly #egress: Egress;

  constructor(components: Components) {
    this.#components = components;
    this.#egress = new Egress(components);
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
      const unusual = wanted.filter(([key]) => !(key in UNPRIVILEGED));
      refuseUnknownSysctls(kernel, sandbox.netns, unusual);
    } catch (error) {
      kernel.removeNetns(sandbox.netns);
      throw error;
    }
    sandbox.rules = new TableWriter({ kernel }, { netns: sandbox.netns, fresh: true });
  }

  connect(sandbox: Sandbox, config: EndpointConfig): Promise<SandboxEndpoint> {
    const { kernel, resolvers } = this.#components;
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
        const endpoint = await attachEndpoint(this.#components, sandbox, config, undo);
        if (endpoint.ifname) undo.push(() => this.#egress.update(sandbox));
        undo.push(() => sandbox.endpoints.delete(network.id));
        sandbox.endpoints.set(network.id, endpoint);
        if (!endpoint.ifname) return endpoint;
        setUpDevice(kernel, sandbox, endpoint);
        await this.#egress.update(sandbox);
        if (network.ingress) await this.#prepareIngress(sandbox, endpoint);
        await resolvers.start(sandbox);
        await applyRules(kernel, sandbox);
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
      await applyRules(kernel, sandbox);
    }
    // In this order: a device that is missing while the network has the endpoint would be made again.
    await detachEndpoint(this.#components, endpoint);
    await kernel.deleteLinks(sandbox.netns, [endpoint.ifname]);
    await this.#egress.update(sandbox);
    if (sandbox.ingress || sandbox.ports.length > 0) await applyRules(kernel, sandbox);
    if (sandbox.resolver && !sandbox.wantsResolver) {
      resolvers.stop(sandbox);
      await applyRules(kernel, sandbox);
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
        if (endpoint.ifname) await detachEndpoint(this.#components, endpoint);
      }),
      ...(egress && !egress.networkId ? [() => gateway.detach(sandbox.id)] : []),
    ]);
  }

  /** Adopts what a previous run wired; throws if any of it is missing. */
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
    await this.#egress.update(sandbox, { keepRoute, isAdopting: true });
    if (sandbox.ingress) {
      sandbox.clientRoutes = clientRoutesIn(kernel.state(sandbox.netns).rules);
    }
    const hasNewPorts = await this.#components.resolvers.adopt(sandbox);
    await applyRules(kernel, sandbox);
    if (hasNewPorts) await deleteUdpFlows(kernel, sandbox, [RESOLVER_ADDRESS]);
  }

  countDirectTraffic(sandbox: Sandbox, isCounted: boolean): Promise<void> {
    return this.#wiring.run(sandbox.id, async () => {
      sandbox.countsDirectTraffic = isCounted;
      if (sandbox.endpoints.size > 0) await applyRules(this.#components.kernel, sandbox);
    });
  }

  /** Call once all sandboxes are adopted. */
  finishAdoption(): Promise<void> {
    return this.#egress.finishAdoption();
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
      await applyRules(kernel, sandbox);
    };
    return this.#wiring.run(sandbox.id, () => this.#routing.run(sandbox.id, follow));
  }

  /** Gives a container the MTU of the overlays' stage of encryption, also one that configures its network. */
  followStage(sandbox: Sandbox): Promise<void> {
    const { kernel, overlays } = this.#components;
    const follow = async () => {
      const { netns, config, endpoints } = sandbox;
      const onOverlays = [...endpoints.values()].filter(
        (one) => one.config.network.driver === 'overlay',
      );
      if (onOverlays.length === 0) return;
      for (const old of onOverlays) {
        const network = atStage(old.config.network, overlays.encryptionStage);
        endpoints.set(network.id, { ...old, config: { ...old.config, network } });
      }
      const isThere = (ifname: string) => kernel.hasLink(netns, ifname);
      const { ops } = sandboxPlan(sandbox, { ordered: this.#ordersMarks, isThere });
      const setsMtu = (op: LinkOp) =>
        op.op === 'set-link'
          ? op.mtu && onOverlays.some(({ ifname }) => ifname === op.name)
          : op.op === 'set-route' && op.mtu && !config.configuresNetwork;
      await kernel.tryApply(netns, ops.filter(setsMtu));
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

  async #removeNetns({ netns }: Sandbox, devices: readonly string[]): Promise<void> {
    if (netns === HOST) return;
    const { kernel } = this.#components;
    await kernel.tryApply(
      netns,
      devices.map((name) => ({ op: 'set-link', name, up: false })),
    );
    kernel.removeNetns(netns);
  }

  async #prepareIngress(sandbox: Sandbox, endpoint: SandboxEndpoint): Promise<void> {
    this.#components.kernel.setSysctls(sandbox.netns, ingressSysctls(endpoint.ifname));
    const addresses = this.ingressEndpoints(endpoint.config.network.id);
    await this.syncClientRoutes(sandbox, endpoint, addresses);
  }
}
