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

/** MurmurHash3's finalizer (Appleby): each bit of a 32-bit number changes about half of the result's. */
export function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
