// The subsets of a network's names from which a resolver answers.

import type { NamedEndpoint, NameTable } from './name-table.ts';

export interface Selection {
  /** Unique, as a cache key. */
  readonly id: string;
  /** The endpoint with only its selected names; undefined to leave it out. */
  pick(endpoint: NamedEndpoint, network: string): NamedEndpoint | undefined;
}

/** All names of a network. */
export interface NetworkTable extends NameTable {
  select(selection: Selection): NameTable;
}

export const ALL_NAMES: Selection = { id: 'all', pick: (endpoint) => endpoint };

/** The names of services and tasks, which the managers keep unique. */
export const FULL_NAMES: Selection = {
  id: 'full',
  pick: (endpoint) => {
    const service = serviceNameOf(endpoint)?.toLowerCase();
    return service ? withAliases(endpoint, (name) => name === service) : undefined;
  },
};

/** Without the names that deployers added. */
export const ADMIN_NAMES: Selection = {
  id: 'admin',
  pick: (endpoint) =>
    endpoint.restrictions
      ? withAliases(endpoint, (name) => !isRestricted(endpoint, name))
      : endpoint,
};

/** Without the names that are private to a stack. */
export const PUBLIC_NAMES: Selection = {
  id: 'public',
  pick: (endpoint) => {
    const hidden = endpoint.restrictions?.privateNames;
    return hidden ? withAliases(endpoint, (name) => !hidden.includes(name)) : endpoint;
  },
};

export function serviceNameOf({ service, taskOf }: NamedEndpoint): string | undefined {
  return service?.name ?? taskOf;
}

export function isRestricted({ restrictions }: NamedEndpoint, name: string): boolean {
  return Boolean(
    restrictions?.fallbackNames.includes(name) || restrictions?.privateNames.includes(name),
  );
}

/** Keeps the container's and the service's name, and the other names that `keep` accepts in lower case. */
export function withAliases(
  endpoint: NamedEndpoint,
  keep: (name: string) => boolean,
): NamedEndpoint {
  const { names, service } = endpoint;
  const isKept = (name: string): boolean => keep(name.toLowerCase());
  return {
    ...endpoint,
    names: names.filter((name, index) => index === 0 || isKept(name)),
    ...(service && { service: { ...service, aliases: service.aliases.filter(isKept) } }),
  };
}
