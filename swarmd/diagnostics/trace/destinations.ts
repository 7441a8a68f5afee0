import { isIP } from 'node:net';
import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type { InterfaceState, TracedFamily } from '../../../netdriver/index.ts';
import { notFound } from '../../api/http/errors.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import {
  findContainer,
  findInOwnStack,
  findOverlay,
  findPublisher,
  findService,
  type TracedContainer,
} from './endpoints.ts';
import type { Source } from './facts.ts';
import { HOST } from './labels.ts';
import { dnsTimeoutProblem, foreignNameserverProblem, missingEndpoints } from './name-problems.ts';
import { publishingNode } from './publishing-node.ts';
import {
  noBackendProblem,
  noSharedNetworkProblem,
  publishedAs,
  type TracedService,
  unassignedAddressProblem,
  whyNotFound,
} from './services.ts';
import { portText, type Target } from './target.ts';
import { internalProblem } from './topology.ts';
import type { TraceDestination, Tracing } from './tracing.ts';

export const OUTSIDE = 'outside';

const NAME_ADVICE =
  'Specify a service, container, task, node or IP address; see swarmctl service ls.';

const DNS_ADVICE =
  "Check the DNS servers in the node's /etc/resolv.conf or in --dns, and that 53/udp to them is allowed.";

/** A resolved source or destination, or the reason why resolution failed. */
export type Found<T> = T | { readonly problem: Problem; readonly from?: Source };

interface Components extends ClusterRouteComponents {
  readonly call: ClusterCall;
  readonly tracing: Tracing;
}

/** Resolves the source and destination of a trace. */
export class DestinationResolver {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Throws SWM_NOT_FOUND if `text` names neither a node nor a container. */
  async source(text: string): Promise<Found<Source>> {
    const { call, tracing } = this.#components;
    const node = call.nodes.find(({ id, name }) => id === text || name === text);
    if (node) return sourceOn(node);
    const found = await findContainer(this.#components, text);
    if (!found) {
      const isService = call.manager.readLocal((tx) => findService(tx, text)) !== undefined;
      const hint = isService
        ? `: ${text} is a service; specify one of its tasks, such as ${text}.1`
        : '';
      const down = call.nodes.filter(({ isUp }) => !isUp).map((one) => one.name);
      const unknown = down.length > 0 ? ` (not searched, because down: ${down.join(', ')})` : '';
      throw notFound(`no such container, task or node: ${text}${hint}${unknown}`);
    }
    const { id, name, serviceId } = found;
    const netState = await tracing.ask(found.node, 'station', id);
    const label = `${name} on ${found.node.name}`;
    const place = { nodeId: found.node.id, containerId: id, label, serviceId };
    const from = { ...place, netns: netState?.netns ?? HOST, netState };
    const problem = obstacleOf(found, netState);
    return problem ? { problem, from } : from;
  }

  /** Resolves a name as a process in the container would. */
  async fromContainer(from: Source, target: Target): Promise<Found<TraceDestination>> {
    const { call, tracing } = this.#components;
    const { name } = target;
    const own = this.#nodeOf(from);
    if (name === '') return this.#published(target, own);
    if (isIP(name)) return this.#address(target, name, from);
    const meaning = (family: TracedFamily) =>
      tracing.ask(own, 'lookUp', from.containerId, { name, family, isForeign: false });
    const resolution = await meaning(target.family);
    if (resolution.isSilent) return { problem: dnsTimeoutProblem(from, name) };
    if (resolution.stranger)
      return { problem: foreignNameserverProblem(from, name, resolution.stranger) };
    if (resolution.isFixed) return fixed(from, target, resolution.addresses);
    if (resolution.addresses.length > 0) return named(target, resolution.addresses);
    // The network may have only the other address family.
    const { addresses } = await meaning(target.family === 6 ? 4 : 6);
    if (addresses.length > 0) {
      return target.family === 6 ? { problem: withoutIpv6(name) } : named(target, addresses);
    }
    const networks = (from.netState?.endpoints ?? []).map(({ network }) => network);
    const service = call.manager.readLocal(
      (tx) => findInOwnStack(tx, from.serviceId, name) ?? findService(tx, name),
    );
    if (service) {
      const problem =
        whyNotFound(service, { label: from.label, networks }) ?? missingEndpoints(own, service);
      return { problem };
    }
    const container = await findContainer(this.#components, name);
    if (container) return this.#neighbour(from, target, container);
    const node = call.nodes.find((one) => one.id === name || one.name === name);
    if (node) return this.#onNode(target, node);
    return this.#foreign(from, target);
  }

  /** Hosts and external clients reach tasks only through published ports. `from` is the host, if any. */
  async fromHost(from: Source | undefined, target: Target): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const { name } = target;
    const own = from && this.#nodeOf(from);
    if (name === '') return this.#published(target, own);
    if (isIP(name)) return this.#address(target, name, from ?? sourceOn(call.own, OUTSIDE));
    const node = call.nodes.find((one) => one.id === name || one.name === name);
    if (node) return this.#onNode(target, node);
    const service = call.manager.readLocal((tx) => findService(tx, name));
    if (service) return this.#throughPort(service, target, own);
    const container = await findContainer(this.#components, name);
    if (container) return this.#throughHost(from, target, container);
    const client = from ?? sourceOn(call.own);
    return this.#foreign(client, target);
  }

  #nodeOf({ nodeId }: Source): ClusterNode {
    return this.#components.call.nodes.find(({ id }) => id === nodeId) ?? this.#components.call.own;
  }

  async #address(target: Target, address: string, from: Source): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const nodes = await Promise.all(call.nodes.map((one) => this.#addresses(one, target)));
    const node = call.nodes.find((_, index) => nodes[index]?.includes(address));
    if (node) return this.#onNode(target, { ...node, ip: address });
    const own = (from.netState?.endpoints ?? []).map(({ network }) => network);
    const network = call.manager.readLocal((tx) => findOverlay(tx, address));
    const suspicion =
      network && !own.includes(network) ? foreign(from, address, network) : undefined;
    return { target, addresses: [address], meaning: [], suspicion };
  }

  /** A node's addresses. For IPv4 this is the one address that the managers know, whatever its family. */
  async #addresses(node: ClusterNode, { family }: Target): Promise<readonly string[]> {
    if (family === 4) return [node.ip];
    const netState = this.#components.tracing.ask(node, 'station', '');
    const own = await netState.catch(() => undefined);
    return (own?.addresses ?? []).filter((address) => isIP(address) === family);
  }

  /** The node with an address of the target's family; undefined if it has none. */
  async #reached(node: ClusterNode, target: Target): Promise<ClusterNode | undefined> {
    const [ip] = isIP(node.ip) === target.family ? [node.ip] : await this.#addresses(node, target);
    return ip ? { ...node, ip } : undefined;
  }

  async #onNode(target: Target, named: ClusterNode): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const node = await this.#reached(named, target);
    if (!node) return { problem: withoutIpv6(`node ${named.name}`) };
    const service = call.manager.readLocal((tx) => findPublisher(tx, target, node.ip));
    const isOfHost = service?.ports.some((port) => port.isOfHost && port.published === target.port);
    const where = isOfHost ? this.#holders(service).map(({ name }) => name) : [];
    const meaning = [
      `${node.ip} is node ${node.name}`,
      ...(isOfHost
        ? [`${service?.name} publishes this port only on ${where.join(', ') || 'no node'}`]
        : []),
    ];
    return { target, node, addresses: [node.ip], meaning };
  }

  /** The nodes that run a task of the service. */
  #holders(service: TracedService | undefined): ClusterNode[] {
    return this.#components.call.nodes.filter(({ id }) =>
      service?.tasks.some(({ isRunning, nodeId }) => isRunning && nodeId === id),
    );
  }

  /** Resolves `:8080`, on the source node if there is one, else on any. */
  async #published(target: Target, own: ClusterNode | undefined): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const service = call.manager.readLocal((tx) => findPublisher(tx, target));
    if (service) return this.#throughPort(service, target, own);
    // A standalone container or a host process may own the port.
    const owner = own ?? (await this.#ownerOf(target)) ?? call.own;
    const node = await this.#reached(owner, target);
    if (!node) return { problem: withoutIpv6(`node ${owner.name}`) };
    return { target, node, addresses: [node.ip], meaning: ['no service publishes this port'] };
  }

  /** The first node on which a container or process owns the port. */
  async #ownerOf({ port, protocol }: Target): Promise<ClusterNode | undefined> {
    const { call, tracing } = this.#components;
    const owners = call.nodes.map(async (node) => {
      const { candidates, program } = await tracing.ask(node, 'entry', protocol, {
        address: node.ip,
        port,
      });
      return candidates.length > 0 || program ? node : undefined;
    });
    const answers = await Promise.all(owners.map((owner) => owner.catch(() => undefined)));
    return answers.find((node) => node !== undefined);
  }

  async #throughPort(
    service: TracedService,
    target: Target,
    own?: ClusterNode,
  ): Promise<Found<TraceDestination>> {
    const {
      call: { nodes },
      tracing,
    } = this.#components;
    const port = publishedAs(service, target);
    if ('what' in port) return { problem: port };
    const problem = noBackendProblem(service);
    if (problem) return { problem };
    const holders = this.#holders(service).filter(({ id }) => id === (port.nodeId ?? id));
    const serving = port.isOfHost ? holders : nodes.filter(({ isUp }) => isUp);
    const at = port.places;
    const having = (one: ClusterNode) =>
      publishingNode(tracing, one, { port, family: target.family, isOwn: one.id === own?.id });
    const reached = await Promise.all(
      serving.map((one) => (at ? having(one) : this.#reached(one, target))),
    );
    const up = reached.filter((one) => one !== undefined);
    if (up.length === 0 && at) return { problem: unassignedAddressProblem(service.name, at) };
    if (up.length === 0 && serving.length > 0) return { problem: withoutIpv6('no node') };
    const node = up.find(({ id }) => id === own?.id) ?? up[0];
    const published = portText({ port: port.published, protocol: port.protocol });
    const where = port.isOfHost || at ? ` only on ${up.map(({ name }) => name).join(', ')}` : '';
    const meaning = `${service.name} publishes port ${port.target} as ${published}${where}`;
    return {
      target: { ...target, port: port.published },
      ...{ node, addresses: [node?.ip ?? ''], meaning: [meaning] },
      ...(own ? {} : { entries: up }),
    };
  }

  /** Resolves a container that has no DNS name here to its address on a shared network. */
  async #neighbour(
    from: Source,
    target: Target,
    to: TracedContainer,
  ): Promise<Found<TraceDestination>> {
    const netState = await this.#components.tracing.ask(to.node, 'station', to.id);
    const obstacle = obstacleOf(to, netState);
    if (obstacle) return { problem: obstacle };
    if (netState?.netns === HOST) return this.#onNode(target, to.node);
    const own = from.netState?.endpoints ?? [];
    const others = netState?.endpoints ?? [];
    const common = others.find(
      ({ driver, networkId }) =>
        own.some((one) => one.networkId === networkId) &&
        (driver === 'overlay' || to.node.id === from.nodeId),
    );
    if (common) {
      const nameless = common.network === 'bridge' ? ', which has no service discovery' : '';
      const address = target.family === 6 ? common.ipv6 : common.address;
      if (!address) return { problem: withoutIpv6(to.name) };
      const meaning = [`${to.name} is ${address} on network ${common.network}${nameless}`];
      return { target, addresses: [address], meaning };
    }
    const namesOf = (endpoints: InterfaceState['endpoints']) =>
      endpoints.map(({ network }) => network);
    const label = `${to.name} on ${to.node.name}`;
    const joined = others.find(({ driver }) => driver === 'overlay')?.network;
    const ends = [
      { label: from.label, networks: namesOf(own) },
      { label, networks: namesOf(others) },
    ] as const;
    return { problem: noSharedNetworkProblem(...ends, joined) };
  }

  async #throughHost(
    from: Source | undefined,
    target: Target,
    { id, isRunning, name, node }: TracedContainer,
  ): Promise<Found<TraceDestination>> {
    const { call, tracing } = this.#components;
    const netState = await tracing.ask(node, 'station', id);
    const problem = obstacleOf({ name, node, isRunning }, netState);
    if (problem) return { problem };
    const isLocal = from?.nodeId === node.id;
    const bridge = netState?.endpoints.find(({ driver }) => driver === 'bridge');
    const address = target.family === 6 ? bridge?.ipv6 : bridge?.address;
    if (isLocal && bridge && address) {
      const meaning = [`${name} is ${address} on network ${bridge.network}`];
      return { target, addresses: [address], meaning };
    }
    if (netState?.netns === HOST) return this.#onNode(target, node);
    const port = (netState?.ports ?? [])
      .filter(({ protocol }) => protocol === target.protocol)
      .find(({ containerPort, hostPort }) => [0, containerPort, hostPort].includes(target.port));
    if (port) {
      const meaning = [`${name} publishes port ${port.containerPort} as ${port.hostPort}`];
      const published = { ...target, port: port.hostPort };
      const resolved = await this.#onNode(published, node);
      return 'problem' in resolved ? resolved : { ...resolved, meaning };
    }
    const service = call.manager.readLocal((tx) => findService(tx, name.replace(/\.[^.]+$/, '')));
    if (service) return this.#throughPort(service, target, from && this.#nodeOf(from));
    return {
      problem: {
        what: `${name} on ${node.name} does not publish this port, and is reachable only from its own networks.`,
        advice: 'Recreate it with --publish, or trace from a container on one of its networks.',
      },
    };
  }

  async #foreign(from: Source, target: Target): Promise<Found<TraceDestination>> {
    const { name } = target;
    const { tracing } = this.#components;
    const resolution = await tracing.ask(this.#nodeOf(from), 'lookUp', from.containerId, {
      name,
      family: target.family,
      isForeign: true,
    });
    if (resolution.addresses.length > 0) return named(target, resolution.addresses);
    if (from.netState?.isInternal && name.includes('.')) {
      return { problem: internalProblem(from, `resolve the external name ${name}`) };
    }
    const servers = resolution.isSilent
      ? 'no upstream DNS server responds'
      : 'upstream DNS has no record of it';
    const what = `${from.label} cannot resolve ${name}: nothing in the swarm has this name, and ${servers}.`;
    return {
      problem: {
        what,
        advice: resolution.isSilent && name.includes('.') ? DNS_ADVICE : NAME_ADVICE,
      },
    };
  }
}

export function sourceOn(node: ClusterNode, label = node.name): Source {
  return { nodeId: node.id, netns: HOST, containerId: '', label };
}

function obstacleOf(
  { isRunning, name, node }: Pick<TracedContainer, 'isRunning' | 'name' | 'node'>,
  netState: InterfaceState | undefined,
): Problem | undefined {
  const label = `${name} on ${node.name}`;
  if (!isRunning) {
    return { what: `${label} is not running.`, advice: `Start it: swarmctl start ${name}` };
  }
  const wired = netState?.endpoints.filter(({ driver }) => driver !== 'null') ?? [];
  if (netState?.netns === HOST || wired.length > 0) return undefined;
  return {
    what: `${label} has no network: it was created with --network none, or disconnected from all networks.`,
    advice:
      'Recreate it with a network or, if it was disconnected, reconnect it: swarmctl network connect',
  };
}

function withoutIpv6(name: string): Problem {
  return {
    what: name === 'no node' ? 'No node has an IPv6 address.' : `${name} has no IPv6 address.`,
    advice: 'Use IPv4, or create the network with swarmctl network create --ipv6.',
  };
}

/** The same address may exist outside the swarm, so this is the cause only if nothing responds. */
function foreign({ label }: Source, address: string, network: string): Problem {
  return {
    what: `${address} belongs to overlay network ${network}, to which ${label} is not attached.`,
    advice: 'Trace from a container on that network, or to a published port of the service.',
  };
}

function named(target: Target, addresses: readonly string[]): TraceDestination {
  return { target, addresses, meaning: [`${target.name} resolves to ${addresses.join(', ')}`] };
}

function fixed({ label }: Source, target: Target, addresses: readonly string[]): TraceDestination {
  const what = `/etc/hosts of ${label} maps ${target.name} to ${addresses}, which does not respond.`;
  const advice = "Check that entry: /etc/hosts takes precedence over the swarm's DNS.";
  const meaning = [`${target.name} resolves to ${addresses} through /etc/hosts`];
  return { target, addresses, meaning, suspicion: { what, advice } };
}
