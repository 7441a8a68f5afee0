// The API's 64-bit integers. A double keeps only 53 bits, and clients compare what they read with what they sent.

/**
 * An integer that a double would round or print with other digits. It is typed as a `number`: arithmetic
 * and `<` see the nearest double, while protobuf and `stringifyJson` see all digits. Instances are interned,
 * so `===` compares values. `typeof` gives "object", so code that walks a spec must ask `isLargeInteger`.
 */
class LargeInteger extends Number {
  readonly digits: string;

  constructor(value: bigint) {
    super(value);
    this.digits = `${value}`;
  }

  /** With `high`, what protobufjs encodes. */
  get low(): number {
    return Number(BigInt.asUintN(32, BigInt(this.digits)));
  }

  get high(): number {
    return Number(BigInt.asUintN(32, BigInt(this.digits) >> 32n));
  }

  override toString(radix?: number): string {
    return BigInt(this.digits).toString(radix);
  }

  toJSON(): number {
    roundings++;
    return this.valueOf();
  }
}

let roundings = 0;
const interned = new Map<string, WeakRef<LargeInteger>>();
const collected = new FinalizationRegistry<string>((digits) => {
  if (!interned.get(digits)?.deref()) interned.delete(digits);
});

/** A plain number wherever that loses nothing. */
export function exactInteger(value: bigint | string): number {
  const exact = BigInt(value);
  const [digits, rounded] = [`${exact}`, Number(exact)];
  if (`${rounded}` === digits && BigInt(rounded) === exact) return rounded;
  let large = interned.get(digits)?.deref();
  if (!large) {
    large = new LargeInteger(exact);
    interned.set(digits, new WeakRef(large));
    collected.register(large, digits);
  }
  return large as unknown as number;
}

export function isLargeInteger(value: unknown): boolean {
  return value instanceof LargeInteger;
}

/** Like `typeof value === 'number'`, for values that may come from `exactInteger`. */
export function isNumber(value: unknown): value is number {
  return typeof value === 'number' || isLargeInteger(value);
}

export function bigIntOf(integer: number): bigint {
  return BigInt(isLargeInteger(integer) ? integer.toString() : integer);
}

/** The next value of a uint64 counter, which wraps around as in Go. */
export function incremented(counter: number): number {
  return exactInteger(BigInt.asUintN(64, bigIntOf(counter) + 1n));
}

/** How many large integers `JSON.stringify` has rounded so far. */
export function roundingCount(): number {
  return roundings;
}

/** For the generated protobuf decoders: see `proto/large-integers.sed`. */
export function decodeInteger(long: { toNumber(): number; toString(): string }): number {
  const value = long.toNumber();
  return Number.isSafeInteger(value) ? value : exactInteger(long.toString());
}
