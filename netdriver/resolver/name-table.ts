import { append } from '../../common/base/group-by.ts';
import type { NameRestrictions } from '../../proto/gen/swarm/dns.ts';
import { parseIp } from '../base/ipv4.ts';

/** An endpoint as the resolver needs to know it, local or from gossip. */
export interface NamedEndpoint {
  readonly ip: string;
  /** On a bridge only: on an overlay it follows from `ip`. */
  readonly ipv6?: string | undefined;
  /** On an overlay only. */
  readonly nodeId?: string;
  /** Names of this endpoint alone: container, aliases, short id, hostname. The first is its own. */
  readonly names: readonly string[];
  /** It drains, or its node is silent: found under its own names where no other has them. */
  readonly retiring?: boolean;
  /** A task that has not been ready yet: its own names resolve, its service's do not. */
  readonly unready?: boolean;
  /** The aliases and hostname that a deployer added, in lower case. */
  readonly restrictions?: NameRestrictions | undefined;
  /** On a bridge, where a task has no `service`: the name of its service. */
  readonly taskOf?: string | undefined;
  readonly service?: {
    readonly name: string;
    readonly aliases: readonly string[];
    /** '' in dnsrr mode. */
    readonly virtualIp: string;
    /** '' when the endpoint is no task of the service's slots or nodes. */
    readonly slot: string;
    /** Drains: not to be found by new clients. */
    readonly disabled: boolean;
    /** It does not listen on its expected ports yet. */
    readonly starting?: boolean;
    /** `tasks.<service>` lists the task while it is unready. */
    readonly includeUnready?: boolean;
    /** Named ports for SRV. */
    readonly ports: readonly { name: string; protocol: string; port: number }[];
  };
}

export interface ServicePort {
  readonly target: string;
  readonly port: number;
}

/**
 * The names of one network; keys are lower case. What a service is found under is its own: a
 * container with the same name, on whichever node, is not found there.
 */
export interface NameTable {
  readonly network: string;
  /** The IPv6 address of who has an IPv4 address, and the other way round; undefined where there is none. */
  readonly ipv6Of: (ipv4: string) => string | undefined;
  readonly ipv4Of: (ipv6: string) => string | undefined;
  /** Name to addresses in numeric order; empty for a name that exists and leads nowhere now. */
  readonly addresses: Lookup<readonly string[]>;
  /** Names that lead to a virtual address, which outlives every task behind it. */
  readonly stable: Pick<ReadonlySet<string>, 'has'>;
  /** Names of services with a task that is ready, and neither starting nor retiring. */
  readonly ready: Pick<ReadonlySet<string>, 'has'>;
  /** Address to name. */
  readonly pointers: Lookup<string>;
  /** `name` of a service to its tasks' own names. */
  readonly tasks: Lookup<readonly string[]>;
  /** `_port._protocol.service` to what serves it. */
  readonly ports: Lookup<readonly ServicePort[]>;
}

type Lookup<T> = Pick<ReadonlyMap<string, T>, 'get'>;

/** A table that can list its names and addresses. */
export interface BuiltNameTable extends NameTable {
  readonly addresses: ReadonlyMap<string, readonly string[]>;
  readonly pointers: ReadonlyMap<string, string>;
}

/** How the addresses of a network's other family follow from its IPv4 addresses. */
export type AddressPairing = Pick<NameTable, 'ipv6Of' | 'ipv4Of'>;
const NO_PAIRING: AddressPairing = { ipv6Of: () => undefined, ipv4Of: () => undefined };

/** A name that several endpoints have resolves to those of the first rank only. */
const RANKS = ['ready', 'unready', 'retiring'] as const;

export function buildNameTable(
  network: string,
  endpoints: readonly NamedEndpoint[],
  pairing = NO_PAIRING,
): BuiltNameTable {
  const table = new TableBuilder(network);
  const ranks = RANKS.map((rank) => endpoints.filter((endpoint) => rankOf(endpoint) === rank));
  for (const peers of ranks) addSlots(table, peers);
  for (const endpoint of endpoints) {
    if (!endpoint.service) continue;
    if (endpoint.unready) addUnreadyTask(table, endpoint, endpoint.service);
    else addService(table, endpoint, endpoint.service);
  }
  for (const peers of ranks) addOwnNames(table, peers);
  return { ...table.finish(), ...pairing };
}

/** What one container calls others on the network; without those that are not there. */
export function linkTable(network: NameTable, links: Readonly<Record<string, string>>): NameTable {
  const addresses = Object.entries(links).flatMap(([alias, name]) => {
    const found = network.addresses.get(name.toLowerCase());
    return found ? [[alias.toLowerCase(), found] as const] : [];
  });
  return addressTable(network, addresses);
}

/** A table of the same network with only these names. */
export function addressTable(
  { network, ipv4Of, ipv6Of }: NameTable,
  addresses: Iterable<readonly [string, readonly string[]]>,
): NameTable {
  return { ...buildNameTable(network, [], { ipv4Of, ipv6Of }), addresses: new Map(addresses) };
}

function rankOf({ retiring, unready }: NamedEndpoint): (typeof RANKS)[number] {
  if (retiring) return 'retiring';
  return unready ? 'unready' : 'ready';
}

export function serviceNames({ service }: NamedEndpoint): string[] {
  return service ? [service.name, ...service.aliases].map((name) => name.toLowerCase()) : [];
}

/** Adds `SLOT.SERVICE` for endpoints of one rank. */
function addSlots(table: TableBuilder, endpoints: readonly NamedEndpoint[]): void {
  const taken = table.names();
  for (const endpoint of endpoints) {
    const { ip, service, unready } = endpoint;
    if (!service?.slot || (service.disabled && !unready)) continue;
    for (const name of serviceNames(endpoint)) {
      const slotName = `${service.slot}.${name}`;
      if (!taken.has(slotName)) table.add(slotName, ip);
    }
  }
}

/** Adds the container names, aliases and hostnames of endpoints of one rank. */
function addOwnNames(table: TableBuilder, endpoints: readonly NamedEndpoint[]): void {
  const taken = table.names();
  for (const endpoint of endpoints) {
    const { ip, names } = endpoint;
    // A hostname that equals the service's name must not make that name resolve early.
    const reserved = serviceNames(endpoint);
    for (const name of names.map((own) => own.toLowerCase())) {
      if (!taken.has(name) && !reserved.includes(name)) table.add(name, ip);
    }
    table.point(ip, names[0] ?? '');
  }
}

function addUnreadyTask(
  table: TableBuilder,
  endpoint: NamedEndpoint,
  service: NonNullable<NamedEndpoint['service']>,
): void {
  if (!service.includeUnready || endpoint.retiring) return;
  for (const name of serviceNames(endpoint)) table.add(`tasks.${name}`, endpoint.ip);
}

function addService(
  table: TableBuilder,
  endpoint: NamedEndpoint,
  service: NonNullable<NamedEndpoint['service']>,
): void {
  for (const name of [service.name, ...service.aliases]) {
    table.declare(name);
    table.declare(`tasks.${name}`);
    if (service.slot) table.declare(`${service.slot}.${name}`);
    if (service.virtualIp) table.addStable(name, service.virtualIp);
    if (service.disabled) continue;
    if (!service.starting && !endpoint.retiring) table.addReady(name);
    if (!service.virtualIp) table.add(name, endpoint.ip);
    table.add(`tasks.${name}`, endpoint.ip);
    const target = endpoint.names[0] ?? '';
    table.addTask(name, target);
    for (const { name: label, protocol, port } of service.ports) {
      if (label) table.addPort(`_${label}._${protocol}.${name}`, { target, port });
    }
  }
  if (service.virtualIp) table.point(service.virtualIp, service.name);
}

class TableBuilder {
  readonly #network: string;
  readonly #addresses = new Map<string, Set<string>>();
  readonly #stable = new Set<string>();
  readonly #ready = new Set<string>();
  readonly #pointers = new Map<string, string>();
  readonly #tasks = new Map<string, string[]>();
  readonly #ports = new Map<string, ServicePort[]>();

  constructor(network: string) {
    this.#network = network;
  }

  names(): ReadonlySet<string> {
    return new Set(this.#addresses.keys());
  }

  declare(name: string): void {
    const key = name.toLowerCase();
    if (key && !this.#addresses.has(key)) this.#addresses.set(key, new Set());
  }

  add(name: string, ip: string): void {
    this.declare(name);
    this.#addresses.get(name.toLowerCase())?.add(ip);
  }

  addStable(name: string, ip: string): void {
    this.add(name, ip);
    this.#stable.add(name.toLowerCase());
  }

  addReady(name: string): void {
    this.#ready.add(name.toLowerCase());
  }

  point(ip: string, name: string): void {
    if (name && !this.#pointers.has(ip)) this.#pointers.set(ip, `${name}.${this.#network}`);
  }

  addTask(service: string, target: string): void {
    append(this.#tasks, service.toLowerCase(), target);
  }

  addPort(name: string, port: ServicePort): void {
    append(this.#ports, name.toLowerCase(), port);
  }

  finish(): Omit<BuiltNameTable, keyof AddressPairing> {
    const sorted = [...this.#addresses].map(
      ([name, ips]) => [name, [...ips].sort((a, b) => parseIp(a) - parseIp(b))] as const,
    );
    return {
      network: this.#network,
      addresses: new Map(sorted),
      stable: this.#stable,
      ready: this.#ready,
      pointers: this.#pointers,
      tasks: this.#tasks,
      ports: this.#ports,
    };
  }
}
