import { hasSlot, isShortName, matchesPattern } from '../../common/workloads/service-names.ts';
import type { StackNames } from '../../proto/gen/swarm/dns.ts';
import type { NamedEndpoint } from './name-table.ts';
import { isRestricted, type Selection, serviceNameOf, withAliases } from './selections.ts';

/** How a stack declares a name, strongest first. Hostnames count as aliases. */
const DECLARATIONS = ['full-name', 'short-name', 'alias'] as const;
export type Declaration = (typeof DECLARATIONS)[number];

/** `tasks.`, or a slot: a number, or the node ID of a global task. */
const TASK_PREFIX = /^(tasks|\d+|[0-9a-z]{25})\./;

/** The names of a stack on one network. */
interface Declared extends Readonly<Record<Declaration, Set<string>>> {
  readonly hostnames: Set<string>;
  readonly slotPatterns: string[];
  readonly shared: Set<string>;
}

const scopes = new WeakMap<StackNames, StackScope>();
let scopeCount = 0;

/** The names that a stack declares, indexed. As a selection, it picks the stack's own endpoints. */
export class StackScope implements Selection {
  readonly id = `stack ${++scopeCount}`;
  readonly #services = new Set<string>();
  readonly #networks = new Map<string, Declared>();
  readonly #dependencies = new Map<string, Selection>();

  /** Shared by the stack's containers, and with it the tables that were built for it. */
  static of(names: StackNames): StackScope {
    const scope = scopes.get(names) ?? new StackScope(names);
    scopes.set(names, scope);
    return scope;
  }

  private constructor({ stack, services }: StackNames) {
    for (const { name, hostname, networks, startsAfter } of services) {
      if (startsAfter)
        this.#dependencies.set(name, vipsOf(`${this.id} after ${name}`, startsAfter.services));
      this.#services.add(name);
      for (const { network, aliases, shared } of networks) {
        const declared = this.#networks.get(network) ?? nothingDeclared();
        this.#networks.set(network, declared);
        declared['full-name'].add(name.toLowerCase());
        for (const alias of aliases) {
          declared[isShortName(alias, name, stack) ? 'short-name' : 'alias'].add(alias);
        }
        for (const alias of shared) declared.shared.add(alias);
        if (hasSlot(hostname)) declared.slotPatterns.push(hostname);
        else if (hostname) declared.hostnames.add(hostname);
      }
    }
  }

  pick(endpoint: NamedEndpoint, network: string): NamedEndpoint | undefined {
    const service = serviceNameOf(endpoint) ?? '';
    if (this.#services.has(service)) return endpoint;
    const shared = this.#networks.get(network)?.shared;
    if (!shared?.size) return undefined;
    // Another stack's short name is added by every deploy, so it is not shared on purpose.
    const isShared = (name: string): boolean =>
      shared.has(name) &&
      !isRestricted(endpoint, name) &&
      !service.toLowerCase().endsWith(`_${name}`);
    const aliases = endpoint.service?.aliases ?? endpoint.names;
    return aliases.some((alias) => isShared(alias.toLowerCase()))
      ? withAliases(endpoint, isShared)
      : undefined;
  }

  /** The VIPs of the services that `service` depends on. */
  dependenciesOf(service: string): Selection | undefined {
    return this.#dependencies.get(service);
  }

  /** How the stack declares a queried name on one of `networks`, by default on any. */
  declaration(
    name: string,
    networks: Iterable<string> = this.#networks.keys(),
  ): Declaration | undefined {
    const found = [...networks].flatMap((network) => {
      const declared = this.#networks.get(network);
      const suffix = `.${network.toLowerCase()}`;
      const forms = name.endsWith(suffix) ? [name, name.slice(0, -suffix.length)] : [name];
      return declared ? forms.map((form) => declarationIn(declared, form)) : [];
    });
    return DECLARATIONS.find((kind) => found.includes(kind));
  }
}

/** An unready task counts like one that drains: it gives its service's names the VIP, and nothing else. */
function vipsOf(id: string, services: readonly string[]): Selection {
  return {
    id,
    pick: ({ ip, service }) =>
      service?.virtualIp && services.includes(service.name)
        ? { ip, names: [], service: { ...service, disabled: true } }
        : undefined,
  };
}

function declarationIn(declared: Declared, name: string): Declaration | undefined {
  const base = name.replace(TASK_PREFIX, '');
  const kind = DECLARATIONS.find((one) => declared[one].has(name) || declared[one].has(base));
  if (kind) return kind;
  const { hostnames, slotPatterns } = declared;
  const isHostname = hostnames.has(name) || slotPatterns.some((one) => matchesPattern(one, name));
  return isHostname ? 'alias' : undefined;
}

function nothingDeclared(): Declared {
  return {
    'full-name': new Set(),
    'short-name': new Set(),
    alias: new Set(),
    hostnames: new Set(),
    slotPatterns: [],
    shared: new Set(),
  };
}
