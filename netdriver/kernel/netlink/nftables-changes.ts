import {
  attribute,
  type NetlinkRequest,
  NLM_F_APPEND,
  NLM_F_CREATE,
  nested,
  text,
  u32be,
} from './message.ts';
import { FAMILY, type Family, request } from './nftables.ts';

/** The messages of an nf_tables transaction. Attribute numbers are from linux/netfilter/nf_tables.h. */
const MESSAGE = {
  NEWTABLE: 0,
  NEWCHAIN: 3,
  DELCHAIN: 5,
  NEWRULE: 6,
  DELRULE: 8,
  NEWSET: 9,
  NEWSETELEM: 12,
  DELSETELEM: 14,
} as const;
const NF_ACCEPT = 1;
/** nft's number for the type `ifname`, and its note that such keys are in host byte order. */
const IFNAME_TYPE = 41;
const HOST_ORDER_KEYS = Buffer.from([0, 4, 1, 0, 0, 0]);
export const IFNAME_BYTES = 16;

export interface Table {
  readonly family: Family;
  readonly name: string;
}

export interface Hook {
  readonly type: string;
  readonly number: number;
  readonly priority: number;
}

export function addTable(table: Table): NetlinkRequest {
  return change(MESSAGE.NEWTABLE, 0, table);
}

/** A base chain gets the policy `accept`. */
export function addChain(table: Table, name: string, hook?: Hook): NetlinkRequest {
  const base = hook
    ? [
        nested(4, attribute(1, u32be(hook.number)), attribute(2, u32be(hook.priority))),
        attribute(5, u32be(NF_ACCEPT)),
        attribute(7, text(hook.type)),
      ]
    : [];
  return change(MESSAGE.NEWCHAIN, NLM_F_CREATE, table, attribute(3, text(name)), ...base);
}

export function flushChain(table: Table, name: string): NetlinkRequest {
  return change(MESSAGE.DELRULE, 0, table, attribute(2, text(name)));
}

export function deleteChain(table: Table, name: string): NetlinkRequest {
  return change(MESSAGE.DELCHAIN, 0, table, attribute(3, text(name)));
}

export function addRule(table: Table, chain: string, expressions: Buffer[]): NetlinkRequest {
  const attributes = [attribute(2, text(chain)), nested(4, ...expressions)];
  return change(MESSAGE.NEWRULE, NLM_F_CREATE | NLM_F_APPEND, table, ...attributes);
}

export function addIfnameSet(table: Table, name: string): NetlinkRequest {
  return change(
    MESSAGE.NEWSET,
    NLM_F_CREATE,
    table,
    attribute(2, text(name)),
    attribute(3, u32be(0)), // flags
    attribute(4, u32be(IFNAME_TYPE)),
    attribute(5, u32be(IFNAME_BYTES)),
    attribute(10, u32be(1)), // an ID within the transaction
    attribute(13, HOST_ORDER_KEYS),
  );
}

/** Fails with ENOENT if the set does not exist, even without elements. */
export function changeElements(
  verb: 'add' | 'delete',
  table: Table,
  set: string,
  elements: Buffer[],
): NetlinkRequest {
  const attributes = [attribute(2, text(set)), nested(3, ...elements)];
  return verb === 'add'
    ? change(MESSAGE.NEWSETELEM, NLM_F_CREATE, table, ...attributes)
    : change(MESSAGE.DELSETELEM, 0, table, ...attributes);
}

export function isDeletion({ type }: NetlinkRequest): boolean {
  const message = type & 0xff;
  return [MESSAGE.DELCHAIN, MESSAGE.DELRULE, MESSAGE.DELSETELEM].some((one) => one === message);
}

/** `data` is a `valueData` or `verdictData`, for a map. */
export function element(key: Buffer, data?: Buffer): Buffer {
  return nested(1, nested(1, valueData(key)), ...(data ? [nested(2, data)] : []));
}

export function valueData(bytes: Buffer): Buffer {
  return attribute(1, bytes);
}

export function verdictData(code: number, chain?: string): Buffer {
  return nested(2, attribute(1, u32be(code)), ...(chain ? [attribute(2, text(chain))] : []));
}

/** Attributes by number: a number is encoded as 32 bits, a buffer as nested data. */
export function expression(name: string, attributes: Record<number, number | Buffer>): Buffer {
  const encoded = Object.keys(attributes).map((key) => {
    const type = Number(key);
    const value = attributes[type] as number | Buffer;
    return typeof value === 'number' ? attribute(type, u32be(value)) : nested(type, value);
  });
  return nested(1, attribute(1, text(name)), nested(2, ...encoded));
}

/** The table's name is attribute 1 of every message. */
function change(type: number, flags: number, table: Table, ...attributes: Buffer[]) {
  return request(type, flags, FAMILY[table.family], attribute(1, text(table.name)), ...attributes);
}
