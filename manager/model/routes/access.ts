import { overlaps, parseSubnet } from '../../../common/net/cidr.ts';
import type { Route } from '../../../common/routes/route.ts';

/** Whether `allow` admits an address that `than` refuses. An empty list admits all. */
export function allowsMore(allow: readonly string[], than: readonly string[]): boolean {
  if (than.length === 0) return false;
  const ranges = than.flatMap((range) => parseSubnet(range) ?? []);
  const isCovered = (range: string) => {
    const inner = parseSubnet(range);
    return ranges.some((outer) => inner && outer.prefix <= inner.prefix && overlaps(outer, inner));
  };
  return allow.length === 0 || !allow.every(isCovered);
}

export function isMoreOpen(route: Route, than: Route): boolean {
  return allowsMore(route.allow, than.allow) || (!route.basicAuth && than.basicAuth !== undefined);
}

export function isRestricted({ allow, basicAuth }: Route): boolean {
  return allow.length > 0 || basicAuth !== undefined;
}
