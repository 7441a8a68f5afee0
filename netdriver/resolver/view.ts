import type { Question } from 'dns-packet';
import type { StackNames } from '../../proto/gen/swarm/dns.ts';
import { HOST, type Netns } from '../kernel/types.ts';
import { hasName, subjectOf, withoutNetwork } from './answer.ts';
import { composeNameTables } from './compose-names.ts';
import type { Upstream } from './forwarder.ts';
import type { HostResolvConf } from './host-resolv-conf.ts';
import { linkTable, type NameTable } from './name-table.ts';
import type { ResolvConf } from './resolv-conf.ts';
import {
  ADMIN_NAMES,
  FULL_NAMES,
  type NetworkTable,
  PUBLIC_NAMES,
  type Selection,
} from './selections.ts';
import { type SoleReplica, selfTable } from './sole-replica.ts';
import { StackScope } from './stack-scope.ts';

/**
 * The facts about a container that its answers depend on. The daemon and the fallback resolver both apply
 * the rules of this file to them.
 */
export interface Asker {
  readonly netns: Netns;
  readonly dns: ResolvConf;
  readonly isInternal: boolean;
  /** Its networks that have names. */
  readonly networks: readonly AskerNetwork[];
  /** Of the stack whose task it is. */
  readonly stack?: StackNames | undefined;
  readonly service?: string | undefined;
}

export interface AskerNetwork {
  readonly id: string;
  readonly driver: string;
  readonly links?: Readonly<Record<string, string>> | undefined;
  /** Set if the container is the task of a service with one replica. */
  readonly soleReplica?: SoleReplica | undefined;
}

export interface ResolverView {
  tables(question: Question): readonly NameTable[];
  /** None: names that are not ours are refused. */
  upstreams(): readonly Upstream[];
  readonly keepSingleLabels: boolean;
}

export type TableSource = (networkId: string) => NetworkTable | undefined;

export function viewOf(
  asker: () => Asker,
  tableOf: TableSource,
  host: Pick<HostResolvConf, 'read'>,
): ResolverView {
  return {
    tables: (question) => visibleTables(asker(), tableOf, question),
    upstreams: () => upstreamsOf(asker(), host),
    keepSingleLabels: asker().dns.options.some((option) => /^ndots:[1-9]/.test(option)),
  };
}

/**
 * The tables that answer a query, in search order: the container's links, then overlays, then local networks.
 * All are of the first selection that has the name, so that A and AAAA never lead to different stacks.
 */
export function visibleTables(
  { networks, stack, service = '' }: Pick<Asker, 'networks' | 'stack' | 'service'>,
  tableOf: TableSource,
  question: Question,
): NameTable[] {
  const rank = ({ driver }: AskerNetwork) => (driver === 'overlay' ? 0 : 1);
  const tables = networks
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap(({ id, links, soleReplica }) => {
      const table = tableOf(id);
      return table ? [{ table, links, soleReplica }] : [];
    });
  // An address has one holder, and its PTR record has the full name.
  if (question.type === 'PTR') return tables.map(({ table }) => table);
  const linked = tables.flatMap(({ table, links }) =>
    links ? [linkTable(table.select(PUBLIC_NAMES), links)] : [],
  );
  const name = subjectOf(question);
  const attached = tables.map(({ table }) => table.network);
  for (const selection of precedence(name, stack, attached)) {
    const own = tables.flatMap(
      ({ table, soleReplica }) =>
        (soleReplica && selfTable(table, soleReplica, { name, selection, stack })) ?? [],
    );
    // SRV records list tasks, like `tasks.NAME`.
    if (own.length > 0 && question.type !== 'SRV') return [...linked, ...own];
    const selected = tables.map(({ table }) => table.select(selection));
    if (hasName(selected, name)) return [...linked, ...selected];
  }
  // nginx exits if its upstream has no address yet.
  const dependencies = stack && StackScope.of(stack).dependenciesOf(service);
  const started = dependencies ? tables.map(({ table }) => table.select(dependencies)) : [];
  const hasVip = (table: NameTable) =>
    [name, withoutNetwork(name, table)].some((one) => table.stable.has(one));
  const replicas = composeNameTables(
    name,
    tables.map(({ table }) => table),
    stack,
  );
  return [...linked, ...started.filter(hasVip), ...replicas];
}

/** A name that the asker's stack declares never falls through to another stack's alias. */
function precedence(
  name: string,
  stack: StackNames | undefined,
  attached: readonly string[],
): Selection[] {
  if (!stack) return [FULL_NAMES, ADMIN_NAMES, PUBLIC_NAMES];
  const own = StackScope.of(stack);
  switch (own.declaration(name, attached)) {
    case 'full-name':
      return [FULL_NAMES];
    case 'short-name':
      return [own];
    case 'alias':
      return [FULL_NAMES, own];
    default:
      // If the stack's own service is on none of the asker's networks, only an admin can supply another.
      return [FULL_NAMES, own, ADMIN_NAMES, ...(own.declaration(name) ? [] : [PUBLIC_NAMES])];
  }
}

/** Servers that the user named are asked from inside the container, the host's from the host. */
function upstreamsOf(asker: Asker, host: Pick<HostResolvConf, 'read'>): Upstream[] {
  const { dns, isInternal, netns } = asker;
  if (dns.nameservers.length > 0) return dns.nameservers.map((address) => ({ address, netns }));
  if (isInternal) return [];
  return host.read().nameservers.map((address) => ({ address, netns: HOST }));
}
