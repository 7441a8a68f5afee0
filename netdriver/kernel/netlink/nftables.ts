import {
  type Attributes,
  attribute,
  decodeAttributes,
  decodeList,
  decodeText,
  type NetlinkReply,
  type NetlinkRequest,
  NLM_F_ACK,
  NLM_F_DUMP,
  text,
} from './message.ts';

/**
 * nf_tables as nfnetlink shows it: linux/netfilter/nf_tables.h. Numbers are in network byte order.
 * Read this way, tables that an older nft cannot make sense of harm nobody.
 */
export const SUBSYSTEM = 10;
const MESSAGE = {
  GETTABLE: 1,
  DELTABLE: 2,
  GETCHAIN: 4,
  GETRULE: 7,
  GETSET: 10,
  GETSETELEM: 13,
  NEWGEN: 15,
  GETGEN: 16,
};
const HEADER_SIZE = 4;

/** Numbers of netfilter's protocol families. */
export const FAMILY = { inet: 1, ip: 2, netdev: 5, bridge: 7, ip6: 10 } as const;
export type Family = keyof typeof FAMILY;

const TABLE = { NAME: 1, FLAGS: 2 } as const;
const CHAIN = { TABLE: 1, NAME: 3, HOOK: 4, POLICY: 5, TYPE: 7 } as const;
const HOOK = { NUMBER: 1, PRIORITY: 2 } as const;
const RULE = { TABLE: 1, CHAIN: 2, HANDLE: 3, EXPRESSIONS: 4 } as const;
const SET = { TABLE: 1, NAME: 2, FLAGS: 3, KEY_SIZE: 5 } as const;
const ELEMENTS = { TABLE: 1, SET: 2, LIST: 3 } as const;
const GENERATION_ID = 1;
const SET_ANONYMOUS = 1;
const SET_EVAL = 0x20;

export interface ChainEntry {
  readonly table: string;
  readonly name: string;
  /** Of a base chain: where it hangs, and whether packets pass at its end. */
  readonly hook?: { readonly number: number; readonly priority: number; readonly accepts: boolean };
}

export interface RuleEntry {
  readonly chain: string;
  /** Never given to another rule of the table. */
  readonly handle: bigint;
  readonly expressions: Buffer;
}

/** A set or a map. */
export interface SetEntry {
  readonly name: string;
  /** Rules add its elements. */
  readonly isDynamic: boolean;
  /** It belongs to a rule, and never changes. */
  readonly isAnonymous: boolean;
  /** Bytes. */
  readonly keySize: number;
}

export const listTables = dump(MESSAGE.GETTABLE, 0);

/** The number of the last transaction of the namespace; each adds one. */
export const getGeneration = request(MESSAGE.GETGEN, NLM_F_ACK, 0);

/** The answer to that, and the end of what the kernel tells of each transaction. */
export function generationOf({ type, body }: Pick<NetlinkReply, 'type' | 'body'>) {
  if (type !== ((SUBSYSTEM << 8) | MESSAGE.NEWGEN)) return undefined;
  return contents(body).get(GENERATION_ID)?.readUInt32BE();
}

export function deleteTable(family: Family, table: string): NetlinkRequest {
  return request(MESSAGE.DELTABLE, 0, FAMILY[family], attribute(TABLE.NAME, text(table)));
}

/** Of all tables: the kernel does not choose among chains. */
export function listChains(family: Family): NetlinkRequest {
  return dump(MESSAGE.GETCHAIN, FAMILY[family]);
}

export function listRules(family: Family, table: string): NetlinkRequest {
  return dump(MESSAGE.GETRULE, FAMILY[family], attribute(RULE.TABLE, text(table)));
}

export function listSets(family: Family, table: string): NetlinkRequest {
  return dump(MESSAGE.GETSET, FAMILY[family], attribute(SET.TABLE, text(table)));
}

export function listElements(family: Family, table: string, set: string): NetlinkRequest {
  const names = [attribute(ELEMENTS.TABLE, text(table)), attribute(ELEMENTS.SET, text(set))];
  return dump(MESSAGE.GETSETELEM, FAMILY[family], ...names);
}

/** The name is `family name`. Undefined for families other than `Family`. */
export function decodeTable(body: Buffer): { name: string; flags: number } | undefined {
  const family = Object.entries(FAMILY).find(([, number]) => number === body.readUInt8(0));
  if (!family) return undefined;
  const table = contents(body);
  return {
    name: `${family[0]} ${decodeText(table.get(TABLE.NAME))}`,
    flags: table.get(TABLE.FLAGS)?.readUInt32BE() ?? 0,
  };
}

export function decodeChain(body: Buffer): ChainEntry {
  const chain = contents(body);
  const hook = decodeAttributes(chain.get(CHAIN.HOOK) ?? Buffer.alloc(0));
  const number = hook.get(HOOK.NUMBER)?.readUInt32BE();
  return {
    table: decodeText(chain.get(CHAIN.TABLE)),
    name: decodeText(chain.get(CHAIN.NAME)),
    ...(number === undefined
      ? {}
      : {
          hook: {
            number,
            priority: hook.get(HOOK.PRIORITY)?.readInt32BE() ?? 0,
            accepts: chain.get(CHAIN.POLICY)?.readUInt32BE() !== 0,
          },
        }),
  };
}

export function decodeRuleEntry(body: Buffer): RuleEntry {
  const rule = contents(body);
  return {
    chain: decodeText(rule.get(RULE.CHAIN)),
    handle: rule.get(RULE.HANDLE)?.readBigUInt64BE() ?? 0n,
    expressions: rule.get(RULE.EXPRESSIONS) ?? Buffer.alloc(0),
  };
}

export function decodeSet(body: Buffer): SetEntry {
  const set = contents(body);
  const flags = set.get(SET.FLAGS)?.readUInt32BE() ?? 0;
  return {
    name: decodeText(set.get(SET.NAME)),
    isAnonymous: (flags & SET_ANONYMOUS) !== 0,
    isDynamic: (flags & SET_EVAL) !== 0,
    keySize: set.get(SET.KEY_SIZE)?.readUInt32BE() ?? 0,
  };
}

export function decodeElements(body: Buffer): Buffer[] {
  return decodeList(contents(body).get(ELEMENTS.LIST));
}

function contents(body: Buffer): Attributes {
  return decodeAttributes(body.subarray(HEADER_SIZE));
}

function dump(type: number, family: number, ...attributes: Buffer[]): NetlinkRequest {
  return request(type, NLM_F_DUMP, family, ...attributes);
}

/** struct nfgenmsg: family, version and a number that only transactions need. */
export function request(
  type: number,
  flags: number,
  family: number,
  ...attributes: Buffer[]
): NetlinkRequest {
  const header = Buffer.from([family, 0, 0, 0]);
  return { type: (SUBSYSTEM << 8) | type, flags, body: Buffer.concat([header, ...attributes]) };
}
