import type { Random } from '../../../common/base/random.ts';

/** Ids stay clear of the top of the range, where the core addresses its storage threads. */
const BITS = 52;

/**
 * An unused Raft id, random in [1, 2^52). Ids are never reused: a member that lost its disk could
 * contradict the votes and acknowledgements it made under its old id.
 */
export function newRaftId(random: Random, isTaken: (raftId: number) => boolean): number {
  for (;;) {
    const bytes = Buffer.from(random.bytes(7));
    const id = bytes.readUIntBE(0, 6) * 2 ** (BITS - 48) + (bytes[6]! >> 4);
    if (id > 0 && !isTaken(id)) return id;
  }
}
