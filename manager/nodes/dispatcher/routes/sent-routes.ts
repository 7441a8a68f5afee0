import { levelOf } from '../../../../common/cluster/feature-level.ts';
import {
  ROUTE_LIFETIMES_FEATURE_LEVEL,
  ROUTES_FEATURE_LEVEL,
} from '../../../../common/edge/routes/route.ts';
import { RouteTableUpdate, type VirtualHost } from '../../../../proto/gen/swarm/routes.ts';
import { isEntryNode } from '../../../model/routes/config.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { RouteSnapshot, RouteTable } from './route-table.ts';

/** Bounds a message's encoding time, and keeps it under the limit of a forwarding manager. */
const PAGE_BYTES = 128 * 1024;
const EMPTY = RouteTableUpdate.fromPartial({});

/** The route table that one node has, and the pages that it still needs. */
export class SentRoutes {
  readonly #table: RouteTable;
  readonly #nodeId: string;
  /** Empty for no table. Undefined after a daemon restart, whose proxy may have any. */
  #digest: string | undefined;
  #sent: RouteSnapshot | undefined;
  #serial: number | undefined;
  #pages: RouteTableUpdate[] = [];

  constructor(table: RouteTable, nodeId: string, digest: string | undefined) {
    this.#table = table;
    this.#nodeId = nodeId;
    this.#digest = digest;
  }

  /** The next page; undefined if the node is up to date. */
  next(tx: ReadTx): RouteTableUpdate | undefined {
    if (this.#pages.length === 0) this.#pages = this.#plan(tx);
    return this.#pages.shift();
  }

  #plan(tx: ReadTx): RouteTableUpdate[] {
    const { snapshot } = this.#table;
    const node = tx.get('node', this.#nodeId);
    const level = levelOf(node?.description) ?? 0;
    if (!snapshot || !node || level < ROUTES_FEATURE_LEVEL) return [];
    const isEntry = isEntryNode(tx, node);
    const wanted = snapshot.hosts.size > 0 && isEntry ? snapshot : undefined;
    const [sent, digest] = [this.#sent, this.#digest];
    this.#sent = wanted;
    this.#digest = wanted?.digest ?? '';
    // A leader that never had a route waits for no report.
    const reports =
      isEntry && level >= ROUTE_LIFETIMES_FEATURE_LEVEL && (wanted || snapshot.serial > 1);
    const serial = reports ? snapshot.serial : undefined;
    const isSame = digest === this.#digest;
    if (isSame && serial === this.#serial) return [];
    this.#serial = serial;
    const pages = wanted ? pagesOf(wanted, isSame ? wanted : sent) : [{ ...EMPTY, reset: true }];
    return pages.map((page) => (page.more || !serial ? page : { ...page, serial }));
  }
}

function pagesOf(
  { hosts, settings, digest }: RouteSnapshot,
  sent: RouteSnapshot | undefined,
): RouteTableUpdate[] {
  const full: RouteTableUpdate[] = [];
  let page: VirtualHost[] = [];
  let size = 0;
  for (const [host, { message, hash, bytes }] of hosts) {
    if (sent?.hosts.get(host)?.hash === hash) continue;
    if (size > 0 && size + bytes > PAGE_BYTES) {
      full.push({ ...EMPTY, hosts: page, more: true });
      [page, size] = [[], 0];
    }
    page.push(message);
    size += bytes;
  }
  const removed = [...(sent?.hosts.keys() ?? [])].filter((host) => !hosts.has(host));
  return [...full, { ...EMPTY, hosts: page, removed, reset: !sent, settings, digest }];
}
