import { overlaps, parseSubnet } from '../net/cidr.ts';

/** The `allow` list of the clients that both lists admit; undefined if there are none. An empty list admits all. */
export function commonRanges(a: readonly string[], b: readonly string[]): string[] | undefined {
  if (a.length === 0 || b.length === 0) return [...a, ...b];
  const common = a.flatMap((one) => b.flatMap((other) => narrower(one, other) ?? []));
  return common.length > 0 ? [...new Set(common)] : undefined;
}

/** Two ranges are either nested or disjoint. */
function narrower(a: string, b: string): string | undefined {
  const [first, second] = [parseSubnet(a), parseSubnet(b)];
  if (!first || !second || !overlaps(first, second)) return undefined;
  return first.prefix >= second.prefix ? a : b;
}
