import { mix } from '../base/hash.ts';
import { ipBytes } from '../kernel/netlink/message.ts';
import type { Backend } from './types.ts';

/** Numbers that clients are hashed to: enough to share evenly, few enough for nft to read at once. */
const SLOTS = 1024;

/**
 * The backend of each number, the same on every node. It is the one whose hash with the number is
 * highest (rendezvous hashing, Thaler and Ravishankar): a backend that comes takes only its share, and
 * of one that goes only the clients move. A weight is so many chances to be the highest.
 */
export function clientSlots(backends: readonly Backend[]): string[] {
  const chances = backends.flatMap(({ ip, weight }) =>
    Array.from({ length: weight }, (_, chance) => ({
      ip,
      seed: mix(mix(lastBytesOf(ip)) + chance),
    })),
  );
  return Array.from({ length: SLOTS }, (_, slot) => {
    let [highest, owner] = [-1, ''];
    for (const { ip, seed } of chances) {
      const value = mix(seed ^ slot);
      if (value > highest) [highest, owner] = [value, ip];
    }
    return owner;
  });
}

/** They differ among the addresses of a network, of either family. */
export function lastBytesOf(ip: string): number {
  return ipBytes(ip).readUInt32BE(ip.includes(':') ? 12 : 0);
}
