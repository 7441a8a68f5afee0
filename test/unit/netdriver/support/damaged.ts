import fc from '../../../support/fast-check.ts';

type Edit = (message: Buffer) => Buffer;

/** What happens to a valid message on its way from a hostile sender: one to four changes anywhere. */
export function damaged(): fc.Arbitrary<Edit> {
  const at = fc.nat(200);
  const byte = fc.nat(255);
  const edit: fc.Arbitrary<Edit> = fc.oneof(
    fc.tuple(at, byte).map(([where, value]) => changed(where, value)),
    // The counts and flags of a DNS header, and the lengths of others.
    fc.tuple(fc.nat(11), byte).map(([where, value]) => changed(where, value)),
    at.map(
      (end): Edit =>
        (message) =>
          message.subarray(0, end % (message.length + 1)),
    ),
    fc.tuple(at, fc.uint8Array({ maxLength: 60 })).map(([where, bytes]) => inserted(where, bytes)),
    fc.nat(60).map(
      (times): Edit =>
        (message) =>
          Buffer.concat(Array(times + 1).fill(message)),
    ),
    fc.uint8Array({ maxLength: 100 }).map((bytes) => () => Buffer.from(bytes)),
  );
  return fc
    .array(edit, { minLength: 1, maxLength: 4 })
    .map((edits) => (message) => edits.reduce((result, one) => one(result), message));
}

const changed =
  (where: number, value: number): Edit =>
  (message) => {
    const copy = Buffer.from(message);
    if (copy.length > 0) copy[where % copy.length] = value;
    return copy;
  };

const inserted =
  (where: number, bytes: Uint8Array): Edit =>
  (message) => {
    const middle = where % (message.length + 1);
    return Buffer.concat([message.subarray(0, middle), bytes, message.subarray(middle)]);
  };
