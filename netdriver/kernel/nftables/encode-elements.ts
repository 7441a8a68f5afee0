import { VERDICT } from '../netlink/expressions.ts';
import { ipBytes, macBytes, u8, u16be, u32 } from '../netlink/message.ts';
import { element, IFNAME_BYTES, valueData, verdictData } from '../netlink/nftables-changes.ts';
import { PROTOCOL } from './encode-rule.ts';

/** So many of the largest elements fit into one netlink attribute. */
const ELEMENTS_MAX = 800;
/** Each field of a concatenation fills whole registers. */
const REGISTER_BYTES = 4;

type Encoder = (text: string) => Buffer | undefined;

/** By data type: the form of a value, and its encoding. */
const FIELDS: Readonly<Record<string, readonly [RegExp, (text: string) => Buffer]>> = {
  ether_addr: [/^[\da-f:]{17}$/, macBytes],
  ifname: [/^"[\w.-]{1,15}"$/, (text) => Buffer.from(text.slice(1, -1).padEnd(IFNAME_BYTES, '\0'))],
  ipv4_addr: [/^[\d.]+$/, ipBytes],
  ipv6_addr: [/^[\da-f]*:[\da-f:]+$/, ipBytes],
  inet_proto: [/^(tcp|udp|sctp)$/, (text) => u8(PROTOCOL[text as keyof typeof PROTOCOL])],
  inet_service: [/^\d+$/, (text) => u16be(Number(text))],
  mark: [/^\d+$/, (text) => u32(Number(text))],
};

/**
 * Encodes the elements `{ a : b, … }` of a set or map declared as `{ type KEY : VALUE; }`. Undefined for
 * another form, such as a set of intervals.
 */
export function encodeElements(declaration: string, list: string): Buffer[] | undefined {
  const [keyType, valueType] = /^\{ type ([^;]+); \}$/.exec(declaration)?.[1]?.split(' : ') ?? [];
  const texts = /^\{ (.*) \}$/.exec(list)?.[1]?.split(', ');
  if (!keyType || !texts || texts.length > ELEMENTS_MAX) return undefined;
  const encodeKey = fieldsEncoder(keyType);
  const encodeValue = valueType ? valueEncoder(valueType) : undefined;
  const elements = texts.map((text) => {
    const sides = text.split(' : ');
    const key = encodeKey(sides[0] ?? '');
    if (!encodeValue) return key && element(key);
    const value = encodeValue(sides[1] ?? '');
    return key && value && element(key, value);
  });
  return elements.every((one) => one !== undefined) ? elements : undefined;
}

function valueEncoder(type: string): Encoder {
  if (type === 'verdict') return encodeVerdict;
  const encodeFields = fieldsEncoder(type);
  return (text) => {
    const fields = encodeFields(text);
    return fields && valueData(fields);
  };
}

function encodeVerdict(text: string): Buffer | undefined {
  const [, verb, chain] = /^(goto|jump) ([\w.-]+)$/.exec(text) ?? [];
  return verb ? verdictData(verb === 'goto' ? VERDICT.GOTO : VERDICT.JUMP, chain) : undefined;
}

function fieldsEncoder(type: string): Encoder {
  const encoders = type.split(' . ').map((name): Encoder => {
    const [form, encode] = FIELDS[name] ?? [];
    return (text) => (form?.test(text) ? encode?.(text) : undefined);
  });
  if (encoders.length === 1) return encoders[0] as Encoder;
  return (text) => {
    const fields = text.split(' . ').map((value, index) => encoders[index]?.(value));
    const isWhole = fields.length === encoders.length;
    return isWhole && fields.every((one) => one !== undefined)
      ? Buffer.concat(fields.map(padded))
      : undefined;
  };
}

function padded(field: Buffer): Buffer {
  const length = Math.ceil(field.length / REGISTER_BYTES) * REGISTER_BYTES;
  return length === field.length ? field : Buffer.concat([field], length);
}
