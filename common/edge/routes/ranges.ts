import { overlaps, parseSubnet } from '../../net/cidr.ts';

/** The `allow` list of the clients that both lists admit; undefined if there are none. An empty list admits all. */
export function commonRanges(a: readonly string[], b: readonly string[]): string[] | undefined {
  if (a.length === 0 || b.length === 0) return [...a, ...b];
  const common = a.flatMap((one) => b.flatMap((other) => narrower(one, other) ?? []));
  return common.length > 0 ? [...new Set(common)] : undefined;
}

/** Whether `allow` admits an address that `than` refuses. */
export function allowsMore(allow: readonly string[], than: readonly string[]): boolean {
  if (than.length === 0) return false;
  return (
    allow.length === 0 || !allow.every((one) => than.some((other) => narrower(one, other) === one))
  );
}

/** Two ranges are either nested or disjoint. */
function narrower(a: string, b: string): string | undefined {
  const [first, second] = [parseSubnet(a), parseSubnet(b)];
  if (!first || !second || !overlaps(first, second)) return undefined;
  return first.prefix >= second.prefix ? a : b;
}
