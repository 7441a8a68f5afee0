import { isIP } from 'node:net';
import type { InterfaceState, TracedFamily } from '../../../netdriver/index.ts';
import { notFound } from '../../api/http/errors.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import type { Problem } from '../problems.ts';
import {
  findContainer,
  findOverlay,
  findPublisher,
  findService,
  type TracedContainer,
} from './endpoints.ts';
import type { Source } from './facts.ts';
import { HOST } from './labels.ts';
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
import type { TraceDestination, Tracing } from './tracing.ts';

export const OUTSIDE = 'outside';

const NAMES = 'Say a service, a container or task, a node, or an address; see swarmctl service ls.';

const SERVERS =
  'See the name servers in /etc/resolv.conf of the node, or of --dns, and whether 53/udp passes to them.';

/** A goal, or why there is none. */
export type Found<T> = T | { readonly trouble: Problem; readonly from?: Source };

interface Components extends ClusterRouteComponents {
  readonly call: ClusterCall;
  readonly tracing: Tracing;
}

/** Finds out what the two ends of a question are. */
export class DestinationResolver {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Throws SWM_NOT_FOUND for what is neither a node nor a container. */
  async source(text: string): Promise<Found<Source>> {
    const { call, tracing } = this.#components;
    const node = call.nodes.find(({ id, name }) => id === text || name === text);
    if (node) return sourceOn(node);
    const found = await findContainer(this.#components, text);
    if (!found) {
      const isService = call.manager.readLocal((tx) => findService(tx, text)) !== undefined;
      const hint = isService ? `: ${text} is a service, so say one of its tasks, as ${text}.1` : '';
      const down = call.nodes.filter(({ isUp }) => !isUp).map((one) => one.name);
      const unknown =
        down.length > 0 ? ` (not known: what ${down.join(', ')} has, which is down)` : '';
      throw notFound(`there is no container, task or node ${text}${hint}${unknown}`);
    }
    const { id, name } = found;
    const station = await tracing.ask(found.node, 'station', id);
    const label = `${name} on ${found.node.name}`;
    const place = { nodeId: found.node.id, containerId: id, label };
    const from = { ...place, netns: station?.netns ?? HOST, station };
    const trouble = obstacleOf(found, station);
    return trouble ? { trouble, from } : from;
  }

  /** What a container means by a name, as its programs would find it. */
  async fromContainer(from: Source, target: Target): Promise<Found<TraceDestination>> {
    const { call, tracing } = this.#components;
    const { name } = target;
    const own = this.#nodeOf(from);
    if (name === '') return this.#published(target, own);
    if (isIP(name)) return this.#address(target, name, from);
    const meaning = (family: TracedFamily) =>
      tracing.ask(own, 'lookUp', from.containerId, { name, family, isForeign: false });
    const meant = await meaning(target.family);
    if (meant.isSilent) return { trouble: silence(from, name) };
    if (meant.stranger) return { trouble: misled(from, name, meant.stranger) };
    if (meant.isFixed) return fixed(from, target, meant.addresses);
    if (meant.addresses.length > 0) return named(target, meant.addresses);
    // Of a network with one family, whichever that is.
    const { addresses } = await meaning(target.family === 6 ? 4 : 6);
    if (addresses.length > 0) {
      return target.family === 6 ? { trouble: withoutIpv6(name) } : named(target, addresses);
    }
    const networks = (from.station?.endpoints ?? []).map(({ network }) => network);
    const service = call.manager.readLocal((tx) => findService(tx, name));
    if (service) {
      const trouble =
        whyNotFound(service, { label: from.label, networks }) ?? unheard(own, service);
      return { trouble };
    }
    const container = await findContainer(this.#components, name);
    if (container) return this.#neighbour(from, target, container);
    const node = call.nodes.find((one) => one.id === name || one.name === name);
    if (node) return this.#onNode(target, node);
    return this.#foreign(from, target);
  }

  /** From a host, or outside, only published ports lead to tasks. `own` is the node that is asked, if any. */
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
    const asker = from ?? sourceOn(call.own);
    return this.#foreign(asker, target);
  }

  #nodeOf({ nodeId }: Source): ClusterNode {
    return this.#components.call.nodes.find(({ id }) => id === nodeId) ?? this.#components.call.own;
  }

  async #address(target: Target, address: string, from: Source): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const nodes = await Promise.all(call.nodes.map((one) => this.#addresses(one, target)));
    const node = call.nodes.find((_, index) => nodes[index]?.includes(address));
    if (node) return this.#onNode(target, { ...node, ip: address });
    const own = (from.station?.endpoints ?? []).map(({ network }) => network);
    const network = call.manager.readLocal((tx) => findOverlay(tx, address));
    const suspicion =
      network && !own.includes(network) ? foreign(from, address, network) : undefined;
    return { target, addresses: [address], meaning: [], suspicion };
  }

  /** Of a node. The managers know one, which counts where IPv6 was not asked for. */
  async #addresses(node: ClusterNode, { family }: Target): Promise<readonly string[]> {
    if (family === 4) return [node.ip];
    const station = this.#components.tracing.ask(node, 'station', '');
    const own = await station.catch(() => undefined);
    return (own?.addresses ?? []).filter((address) => isIP(address) === family);
  }

  /** The node with its address of that family; undefined when it has none. */
  async #reached(node: ClusterNode, target: Target): Promise<ClusterNode | undefined> {
    const [ip] = isIP(node.ip) === target.family ? [node.ip] : await this.#addresses(node, target);
    return ip ? { ...node, ip } : undefined;
  }

  async #onNode(target: Target, named: ClusterNode): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const node = await this.#reached(named, target);
    if (!node) return { trouble: withoutIpv6(`node ${named.name}`) };
    const service = call.manager.readLocal((tx) => findPublisher(tx, target, node.ip));
    const isOfHost = service?.ports.some((port) => port.isOfHost && port.published === target.port);
    const where = isOfHost ? this.#holders(service).map(({ name }) => name) : [];
    const meaning = [
      `${node.ip} is node ${node.name}`,
      ...(isOfHost
        ? [`${service?.name} has this port on ${where.join(', ') || 'no node'} alone`]
        : []),
    ];
    return { target, node, addresses: [node.ip], meaning };
  }

  /** The nodes where tasks of a service run. */
  #holders(service: TracedService | undefined): ClusterNode[] {
    return this.#components.call.nodes.filter(({ id }) =>
      service?.tasks.some(({ isRunning, nodeId }) => isRunning && nodeId === id),
    );
  }

  /** `:8080`, on the node that asks or on any. */
  async #published(target: Target, own: ClusterNode | undefined): Promise<Found<TraceDestination>> {
    const { call } = this.#components;
    const service = call.manager.readLocal((tx) => findPublisher(tx, target));
    if (service) return this.#throughPort(service, target, own);
    // A container may have it, or a program of the host.
    const owner = own ?? (await this.#ownerOf(target)) ?? call.own;
    const node = await this.#reached(owner, target);
    if (!node) return { trouble: withoutIpv6(`node ${owner.name}`) };
    return { target, node, addresses: [node.ip], meaning: ['no service publishes this port'] };
  }

  /** The first node on which somebody has a port. */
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
    if ('what' in port) return { trouble: port };
    const trouble = noBackendProblem(service);
    if (trouble) return { trouble };
    const holders = this.#holders(service).filter(({ id }) => id === (port.nodeId ?? id));
    const serving = port.isOfHost ? holders : nodes.filter(({ isUp }) => isUp);
    const at = port.places;
    const having = (one: ClusterNode) =>
      publishingNode(tracing, one, { port, family: target.family, isOwn: one.id === own?.id });
    const reached = await Promise.all(
      serving.map((one) => (at ? having(one) : this.#reached(one, target))),
    );
    const up = reached.filter((one) => one !== undefined);
    if (up.length === 0 && at) return { trouble: unassignedAddressProblem(service.name, at) };
    if (up.length === 0 && serving.length > 0) return { trouble: withoutIpv6('no node') };
    const node = up.find(({ id }) => id === own?.id) ?? up[0];
    const published = portText({ port: port.published, protocol: port.protocol });
    const where = port.isOfHost || at ? ` on ${up.map(({ name }) => name).join(', ')} alone` : '';
    const meaning = `${service.name} publishes its port ${port.target} as ${published}${where}`;
    return {
      target: { ...target, port: port.published },
      ...{ node, addresses: [node?.ip ?? ''], meaning: [meaning] },
      ...(own ? {} : { entries: up }),
    };
  }

  /** A container that has no name here, by its address on a network that both are on. */
  async #neighbour(
    from: Source,
    target: Target,
    to: TracedContainer,
  ): Promise<Found<TraceDestination>> {
    const station = await this.#components.tracing.ask(to.node, 'station', to.id);
    const obstacle = obstacleOf(to, station);
    if (obstacle) return { trouble: obstacle };
    if (station?.netns === HOST) return this.#onNode(target, to.node);
    const own = from.station?.endpoints ?? [];
    const others = station?.endpoints ?? [];
    const common = others.find(
      ({ driver, networkId }) =>
        own.some((one) => one.networkId === networkId) &&
        (driver === 'overlay' || to.node.id === from.nodeId),
    );
    if (common) {
      const nameless = common.network === 'bridge' ? ', where containers have no names' : '';
      const address = target.family === 6 ? common.ipv6 : common.address;
      if (!address) return { trouble: withoutIpv6(to.name) };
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
    return { trouble: noSharedNetworkProblem(...ends, joined) };
  }

  async #throughHost(
    from: Source | undefined,
    target: Target,
    { id, isRunning, name, node }: TracedContainer,
  ): Promise<Found<TraceDestination>> {
    const { call, tracing } = this.#components;
    const station = await tracing.ask(node, 'station', id);
    const trouble = obstacleOf({ name, node, isRunning }, station);
    if (trouble) return { trouble };
    const isLocal = from?.nodeId === node.id;
    const bridge = station?.endpoints.find(({ driver }) => driver === 'bridge');
    const address = target.family === 6 ? bridge?.ipv6 : bridge?.address;
    if (isLocal && bridge && address) {
      const meaning = [`${name} is ${address} on network ${bridge.network}`];
      return { target, addresses: [address], meaning };
    }
    if (station?.netns === HOST) return this.#onNode(target, node);
    const port = (station?.ports ?? [])
      .filter(({ protocol }) => protocol === target.protocol)
      .find(({ containerPort, hostPort }) => [0, containerPort, hostPort].includes(target.port));
    if (port) {
      const meaning = [`${name} publishes its port ${port.containerPort} as ${port.hostPort}`];
      const published = { ...target, port: port.hostPort };
      const goal = await this.#onNode(published, node);
      return 'trouble' in goal ? goal : { ...goal, meaning };
    }
    const service = call.manager.readLocal((tx) => findService(tx, name.replace(/\.[^.]+$/, '')));
    if (service) return this.#throughPort(service, target, from && this.#nodeOf(from));
    return {
      trouble: {
        what: `${name} on ${node.name} publishes no such port, and has no address outside of its networks.`,
        advice: 'Make it with --publish, or ask from a container on one of its networks.',
      },
    };
  }

  async #foreign(from: Source, target: Target): Promise<Found<TraceDestination>> {
    const { name } = target;
    const { tracing } = this.#components;
    const meant = await tracing.ask(this.#nodeOf(from), 'lookUp', from.containerId, {
      name,
      family: target.family,
      isForeign: true,
    });
    if (meant.addresses.length > 0) return named(target, meant.addresses);
    const servers = meant.isSilent ? 'no name server outside answers' : 'no name server knows it';
    const what = `${name} means nothing to ${from.label}: nothing in the swarm has the name, and ${servers}.`;
    return { trouble: { what, advice: meant.isSilent && name.includes('.') ? SERVERS : NAMES } };
  }
}

export function sourceOn(node: ClusterNode, label = node.name): Source {
  return { nodeId: node.id, netns: HOST, containerId: '', label };
}

function obstacleOf(
  { isRunning, name, node }: Pick<TracedContainer, 'isRunning' | 'name' | 'node'>,
  station: InterfaceState | undefined,
): Problem | undefined {
  const label = `${name} on ${node.name}`;
  if (!isRunning) {
    return { what: `${label} does not run.`, advice: `Start it: swarmctl start ${name}` };
  }
  const wired = station?.endpoints.filter(({ driver }) => driver !== 'null') ?? [];
  if (station?.netns === HOST || wired.length > 0) return undefined;
  return {
    what: `${label} has no network: it was made with --network none, or taken off all of them.`,
    advice:
      'Make it anew with a network; one that was taken off can be put back: swarmctl network connect',
  };
}

function withoutIpv6(name: string): Problem {
  return {
    what:
      name === 'no node' ? 'No node has an address of IPv6.' : `${name} has no address of IPv6.`,
    advice: 'Ask by IPv4, or see --ipv6 of swarmctl network create.',
  };
}

/** An address may be used outside as well, so that this is only so if nobody answers. */
function foreign({ label }: Source, address: string, network: string): Problem {
  return {
    what: `${address} is of the overlay network ${network}, which ${label} is not on.`,
    advice: 'Ask from a container on it, or a port that the service publishes.',
  };
}

function named(target: Target, addresses: readonly string[]): TraceDestination {
  return { target, addresses, meaning: [`${target.name} means ${addresses.join(', ')}`] };
}

function fixed({ label }: Source, target: Target, addresses: readonly string[]): TraceDestination {
  const what = `/etc/hosts of ${label} leads ${target.name} to ${addresses}, where nobody answers.`;
  const advice = 'See whether the line is right: the swarm is not asked for a name that is there.';
  const meaning = [`${target.name} means ${addresses}, by /etc/hosts`];
  return { target, addresses, meaning, suspicion: { what, advice } };
}

function misled({ label }: Source, name: string, server: string): Problem {
  return {
    what: `${label} cannot ask the swarm for ${name}: its /etc/resolv.conf has the name server ${server}, not 127.0.0.11.`,
    advice: 'Put the line "nameserver 127.0.0.11" back, or restart the container.',
  };
}

function silence(from: Source, name: string): Problem {
  return {
    what: `The name server in ${from.label} does not answer when it is asked for ${name}.`,
    advice: 'swarmd repairs its rules within a second; see what changes nftables in the container.',
  };
}

function unheard({ name }: ClusterNode, service: TracedService): Problem {
  return {
    what: `${name} has heard of no task of service ${service.name}, though some run.`,
    advice: 'Let 7946/tcp pass between all nodes; see swarmctl network doctor',
  };
}
