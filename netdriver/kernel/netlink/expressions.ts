import { type Attributes, decodeAttributes, decodeList, decodeText } from './message.ts';

/** A part of a rule of nf_tables, with its attributes by number (linux/netfilter/nf_tables.h). */
export interface Expression {
  readonly name: string;
  readonly data: Attributes;
}

/** What is to be done with a packet. */
export interface Verdict {
  /** One of `VERDICT`. */
  readonly code: number;
  /** Where to jump or go. */
  readonly chain: string;
}

export const VERDICT = {
  DROP: 0,
  ACCEPT: 1,
  CONTINUE: -1,
  JUMP: -3,
  GOTO: -4,
  RETURN: -5,
} as const;

export interface SetElement {
  readonly key: Buffer;
  /** Of a map. */
  readonly value: Value | undefined;
  /** The first key after an interval, not a member. */
  readonly endsInterval: boolean;
}

export type Value = { readonly bytes: Buffer } | { readonly verdict: Verdict };

const EXPRESSION = { NAME: 1, DATA: 2 } as const;
const DATA = { VALUE: 1, VERDICT: 2 } as const;
const VERDICT_DATA = { CODE: 1, CHAIN: 2 } as const;
const ELEMENT = { KEY: 1, DATA: 2, FLAGS: 3, KEY_END: 10 } as const;
const INTERVAL_END = 1;
const COUNTER_PACKETS = 2;

export function decodeExpressions(list: Buffer): Expression[] {
  return decodeList(list).map((entry) => {
    const expression = decodeAttributes(entry);
    return {
      name: decodeText(expression.get(EXPRESSION.NAME)),
      data: decodeAttributes(expression.get(EXPRESSION.DATA) ?? Buffer.alloc(0)),
    };
  });
}

/** What the counters of a rule have seen. */
export function packetsOf(expressions: readonly Expression[]): number {
  return expressions
    .filter(({ name }) => name === 'counter')
    .reduce((sum, { data }) => sum + Number(data.get(COUNTER_PACKETS)?.readBigUInt64BE() ?? 0), 0);
}

export function decodeValue(payload: Buffer | undefined): Value | undefined {
  const data = decodeAttributes(payload ?? Buffer.alloc(0));
  const bytes = data.get(DATA.VALUE);
  if (bytes) return { bytes };
  const verdict = decodeVerdict(data.get(DATA.VERDICT));
  return verdict && { verdict };
}

export function decodeVerdict(payload: Buffer | undefined): Verdict | undefined {
  if (!payload) return undefined;
  const parts = decodeAttributes(payload);
  return {
    code: parts.get(VERDICT_DATA.CODE)?.readInt32BE() ?? VERDICT.CONTINUE,
    chain: decodeText(parts.get(VERDICT_DATA.CHAIN)),
  };
}

/** Undefined for an element that is more than a key or a border of an interval. */
export function decodeElement(payload: Buffer): SetElement | undefined {
  const element = decodeAttributes(payload);
  const key = decodeValue(element.get(ELEMENT.KEY));
  if (!key || !('bytes' in key) || element.has(ELEMENT.KEY_END)) return undefined;
  return {
    key: key.bytes,
    value: decodeValue(element.get(ELEMENT.DATA)),
    endsInterval: ((element.get(ELEMENT.FLAGS)?.readUInt32BE() ?? 0) & INTERVAL_END) !== 0,
  };
}
