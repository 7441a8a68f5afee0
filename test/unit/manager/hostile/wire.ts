import fc from '../../../support/fast-check.ts';

const fieldNumber = fc.integer({ min: 1, max: 16 });

/** Any bytes that are a Protocol Buffers message, of no particular type. */
export const anyMessage: fc.Arbitrary<Buffer> = fc.letrec<{ message: Buffer; field: Buffer }>(
  (tie) => ({
    message: fc.array(tie('field'), { maxLength: 6 }).map((fields) => Buffer.concat(fields)),
    field: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      fc.tuple(fieldNumber, fc.maxSafeNat()).map(([n, value]) => varintField(n, value)),
      fc.tuple(fieldNumber, fc.string({ maxLength: 40 })).map(([n, s]) => bytesField(n, s)),
      fc.tuple(fieldNumber, tie('message')).map(([n, bytes]) => bytesField(n, bytes)),
    ),
  }),
).message;

function varintField(field: number, value: number): Buffer {
  return Buffer.concat([varint(field * 8), varint(value)]);
}

function bytesField(field: number, value: string | Buffer): Buffer {
  const bytes = Buffer.from(value as string);
  return Buffer.concat([varint(field * 8 + 2), varint(bytes.length), bytes]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}

/** `message` with some of its bytes changed, or its end cut off. */
export function damaged(message: fc.Arbitrary<Buffer>): fc.Arbitrary<Buffer> {
  const change = fc.tuple(fc.nat(), fc.nat({ max: 255 }));
  return fc
    .tuple(message, fc.array(change, { maxLength: 3 }), fc.nat({ max: 4 }))
    .map(([whole, changes, cut]) => {
      const bytes = Buffer.from(whole.subarray(0, Math.max(0, whole.length - cut)));
      for (const [at, value] of changes) if (bytes.length > 0) bytes[at % bytes.length] = value;
      return bytes;
    });
}
