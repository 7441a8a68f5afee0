import { allowsMore } from '../../../common/edge/routes/ranges.ts';
import type { Route } from '../../../common/edge/routes/route.ts';

export function isMoreOpen(route: Route, than: Route): boolean {
  return allowsMore(route.allow, than.allow) || (!route.basicAuth && than.basicAuth !== undefined);
}

export function isRestricted({ allow, basicAuth }: Route): boolean {
  return allow.length > 0 || basicAuth !== undefined;
}
