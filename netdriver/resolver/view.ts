import { HOST, type Netns } from '../kernel/types.ts';
import type { Upstream } from './forwarder.ts';
import type { HostResolvConf } from './host-resolv-conf.ts';
import { linkTable, type NameTable } from './name-table.ts';
import type { ResolvConf } from './resolv-conf.ts';

/**
 * The facts about a container that its answers depend on. The daemon and the standby resolver both apply
 * the rules of this file to them.
 */
export interface Asker {
  readonly netns: Netns;
  readonly dns: ResolvConf;
  readonly isInternal: boolean;
  /** Its networks that have names. */
  readonly networks: readonly AskerNetwork[];
}

export interface AskerNetwork {
  readonly id: string;
  readonly driver: string;
  readonly links?: Readonly<Record<string, string>> | undefined;
}

export interface ResolverView {
  tables(): readonly NameTable[];
  /** None: names that are not ours are refused. */
  upstreams(): readonly Upstream[];
  readonly keepSingleLabels: boolean;
}

export type TableSource = (networkId: string) => NameTable | undefined;

export function viewOf(
  asker: () => Asker,
  tableOf: TableSource,
  host: Pick<HostResolvConf, 'read'>,
): ResolverView {
  return {
    tables: () => visibleTables(asker(), tableOf),
    upstreams: () => upstreamsOf(asker(), host),
    keepSingleLabels: asker().dns.options.some((option) => /^ndots:[1-9]/.test(option)),
  };
}

/** In search order: the container's links, then overlays, then local networks. */
export function visibleTables({ networks }: Asker, tableOf: TableSource): NameTable[] {
  const rank = ({ driver }: AskerNetwork) => (driver === 'overlay' ? 0 : 1);
  const tables = networks
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap(({ id, links }) => {
      const table = tableOf(id);
      return table ? [{ table, links }] : [];
    });
  const linked = tables.flatMap(({ table, links }) => (links ? [linkTable(table, links)] : []));
  return [...linked, ...tables.map(({ table }) => table)];
}

/** Servers that the user named are asked from inside the container, the host's from the host. */
function upstreamsOf(asker: Asker, host: Pick<HostResolvConf, 'read'>): Upstream[] {
  const { dns, isInternal, netns } = asker;
  if (dns.nameservers.length > 0) return dns.nameservers.map((address) => ({ address, netns }));
  if (isInternal) return [];
  return host.read().nameservers.map((address) => ({ address, netns: HOST }));
}
