import { VERDICT } from '../netlink/expressions.ts';
import { ipBytes, macBytes, u8, u16be, u32 } from '../netlink/message.ts';
import { element, IFNAME_BYTES, valueData, verdictData } from '../netlink/nftables-changes.ts';
import { PROTOCOL } from './encode-rule.ts';

/** So many of the largest elements fit into one netlink attribute. */
const ELEMENTS_MAX = 800;
/** Each field of a concatenation fills whole registers. */
const REGISTER_BYTES = 4;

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
  const elements = texts.map((text) => {
    const [keyText = '', valueText = ''] = text.split(' : ');
    const key = encodeFields(keyType, keyText);
    if (!valueType) return key && element(key);
    const value = encodeValue(valueType, valueText);
    return key && value && element(key, value);
  });
  return elements.every((one) => one !== undefined) ? elements : undefined;
}

function encodeValue(type: string, text: string): Buffer | undefined {
  if (type !== 'verdict') {
    const fields = encodeFields(type, text);
    return fields && valueData(fields);
  }
  const [, verb, chain] = /^(goto|jump) ([\w.-]+)$/.exec(text) ?? [];
  return verb ? verdictData(verb === 'goto' ? VERDICT.GOTO : VERDICT.JUMP, chain) : undefined;
}

function encodeFields(type: string, text: string): Buffer | undefined {
  const [types, values] = [type.split(' . '), text.split(' . ')];
  const fields = types.map((name, index) => {
    const [form, encode] = FIELDS[name] ?? [];
    const value = values[index] ?? '';
    return form?.test(value) ? encode?.(value) : undefined;
  });
  if (values.length !== types.length || !fields.every((one) => one !== undefined)) return undefined;
  if (fields.length === 1) return fields[0];
  const padded = (field: Buffer) =>
    Buffer.concat([field], Math.ceil(field.length / REGISTER_BYTES) * REGISTER_BYTES);
  return Buffer.concat(fields.map(padded));
}
