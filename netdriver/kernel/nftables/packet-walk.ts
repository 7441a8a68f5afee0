import {
  decodeValue,
  type Expression,
  type SetElement,
  type Value,
  VERDICT,
  type Verdict,
} from '../netlink/expressions.ts';
import { type Attributes, decodeText } from '../netlink/message.ts';
import { metaOf, type Packet, payloadOf, trackedOf } from './packet.ts';
import { Registers } from './registers.ts';

/** The chains of one table, each rule as its expressions. */
export interface WalkedTable {
  rules(chain: string): readonly (readonly Expression[])[];
  /** Undefined for a set whose elements were not read. */
  set(name: string): WalkedSet | undefined;
}

export interface WalkedSet {
  /** Bytes. */
  readonly keySize: number;
  elements(): readonly SetElement[];
}

type Fate = 'accepted' | 'dropped' | 'undecided';
type Outcome = 'matches' | 'differs' | 'may match' | Verdict;

const MAY_MATCH = ['limit', 'quota', 'connlimit', 'match'];
const NOT_LOADING = ['counter', 'log', 'last', 'notrack', 'objref'];

/**
 * Evaluates an nf_tables chain for a packet. Unknown fields count in the packet's favour: the verdict is a
 * drop only if every such packet is dropped.
 */
export function walk(table: WalkedTable, chain: string, packet: Packet): Fate {
  for (const rule of table.rules(chain)) {
    const { verdict, isCertain } = judge(table, rule, packet);
    if (!verdict) continue;
    const fate = fateOf(table, verdict, packet);
    if (fate === 'accepted') return fate;
    if (!isCertain) continue;
    const isLast = verdict.code === VERDICT.GOTO || verdict.code === VERDICT.RETURN;
    if (fate === 'dropped' || isLast) return fate;
  }
  return 'undecided';
}

function fateOf(table: WalkedTable, { code, chain }: Verdict, packet: Packet): Fate {
  if (code === VERDICT.DROP) return 'dropped';
  if (code === VERDICT.JUMP || code === VERDICT.GOTO) return walk(table, chain, packet);
  return code === VERDICT.CONTINUE || code === VERDICT.RETURN ? 'undecided' : 'accepted';
}

function judge(
  table: WalkedTable,
  rule: readonly Expression[],
  packet: Packet,
): { verdict?: Verdict; isCertain: boolean } {
  const registers = new Registers();
  let isCertain = true;
  for (const expression of rule) {
    const outcome = evaluate(table, expression, packet, registers);
    if (outcome === 'differs') return { isCertain };
    if (outcome === 'may match') isCertain = false;
    if (typeof outcome === 'object') return { verdict: outcome, isCertain };
  }
  return { isCertain };
}

/** Attributes are numbered as in the enumeration of each expression. */
function evaluate(
  table: WalkedTable,
  { name, data }: Expression,
  packet: Packet,
  registers: Registers,
): Outcome {
  const number = (attribute: number) => data.get(attribute)?.readUInt32BE() ?? 0;
  const bytes = (attribute: number) => bytesOf(decodeValue(data.get(attribute)));
  switch (name) {
    case 'meta':
      if (data.has(1)) registers.load(number(1), metaOf(packet, number(2)));
      return 'matches';
    case 'ct':
      if (data.has(1)) registers.load(number(1), trackedOf(packet, number(2)));
      return 'matches';
    case 'payload':
      if (data.has(1)) {
        registers.load(number(1), payloadOf(packet, number(2), number(3), number(4)));
      }
      return 'matches';
    case 'bitwise': {
      const value = registers.read(number(1), number(3));
      const [mask, xor] = [bytes(4), bytes(5)];
      const isBoolean = number(6) === 0 && value && mask && xor;
      registers.load(
        number(2),
        isBoolean ? value.map((byte, i) => (byte & (mask[i] ?? 0)) ^ (xor[i] ?? 0)) : undefined,
      );
      return 'matches';
    }
    case 'cmp':
      return compare(registers, number(1), bytes(3), (order) => COMPARISONS[number(2)]?.(order));
    case 'range': {
      const isInverse = number(2) === 1;
      const from = compare(registers, number(1), bytes(3), (order) => order >= 0);
      const to = compare(registers, number(1), bytes(4), (order) => order <= 0);
      if (from === 'may match') return from;
      return (from === 'matches' && to === 'matches') !== isInverse ? 'matches' : 'differs';
    }
    case 'lookup':
      return lookUp(table, data, registers);
    case 'immediate': {
      const value = decodeValue(data.get(2));
      if (value && 'verdict' in value) return value.verdict;
      registers.load(number(1), bytesOf(value));
      return 'matches';
    }
    case 'reject':
      return { code: VERDICT.DROP, chain: '' };
    case 'target': {
      return decodeText(data.get(1)) === 'REJECT' ? { code: VERDICT.DROP, chain: '' } : 'matches';
    }
    default:
      if (MAY_MATCH.includes(name)) return 'may match';
      // The expression loads an unknown value into an unknown register.
      if (!NOT_LOADING.includes(name)) registers.clear();
      return 'matches';
  }
}

const COMPARISONS: readonly ((order: number) => boolean)[] = [
  (order) => order === 0,
  (order) => order !== 0,
  (order) => order < 0,
  (order) => order <= 0,
  (order) => order > 0,
  (order) => order >= 0,
];

function compare(
  registers: Registers,
  register: number,
  wanted: Buffer | undefined,
  isRight: (order: number) => boolean | undefined,
): Outcome {
  const value = wanted && registers.read(register, wanted.length);
  if (!value) return 'may match';
  return isRight(Buffer.compare(value, wanted)) ? 'matches' : 'differs';
}

function lookUp(table: WalkedTable, data: Attributes, registers: Registers): Outcome {
  const set = table.set(decodeText(data.get(1)));
  const key = set && registers.read(data.get(2)?.readUInt32BE() ?? 0, set.keySize);
  const destination = data.get(3)?.readUInt32BE();
  if (!key) {
    // One of the possible verdicts may be accept.
    if (destination === 0) return { code: VERDICT.ACCEPT, chain: '' };
    if (destination !== undefined) registers.load(destination, undefined);
    return 'may match';
  }
  const found = find(set.elements(), key);
  const isInverse = data.get(5)?.readUInt32BE() === 1;
  if ((found !== undefined) === isInverse) return 'differs';
  if (found?.value && 'verdict' in found.value) return found.value.verdict;
  if (destination !== undefined) registers.load(destination, bytesOf(found?.value));
  return 'matches';
}

/** Finds the exact element, or the interval containing the key, which starts at the greatest lower key. */
function find(elements: readonly SetElement[], key: Buffer): SetElement | undefined {
  const exact = elements.find((e) => !e.endsInterval && Buffer.compare(e.key, key) === 0);
  if (exact || !elements.some((element) => element.endsInterval)) return exact;
  const below = elements
    .filter((element) => Buffer.compare(element.key, key) <= 0)
    .sort((a, b) => Buffer.compare(a.key, b.key) || Number(b.endsInterval) - Number(a.endsInterval))
    .at(-1);
  return below?.endsInterval ? undefined : below;
}

function bytesOf(value: Value | undefined): Buffer | undefined {
  return value && 'bytes' in value ? value.bytes : undefined;
}
