import type { LinkOp } from './types.ts';

/** The routing table for replies to clients whose addresses lie in one of the namespace's own subnets. */
export const RETURN_TABLE = 2377;
/** Selects that table in a sandbox. No ingress endpoint or backend slot has this mark. */
export const RETURN_MARK = 0xffff_ffff;
const RULE_PRIORITY = 999;

/** Has packets with `RETURN_MARK` take these default routes, whatever other route matches. */
export function returnRouteOps(defaultRoutes: readonly LinkOp[]): LinkOp[] {
  const rule = { mark: RETURN_MARK, table: RETURN_TABLE, priority: RULE_PRIORITY };
  return defaultRoutes
    .filter((route) => route.op === 'set-route')
    .flatMap((route): LinkOp[] => [
      { ...route, table: RETURN_TABLE },
      { op: 'add-rule', ...rule, isIpv6: route.to.includes(':') },
    ]);
}
