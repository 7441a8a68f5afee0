/** The service key `x-routes`. */
import { parseRoute, routeFromFields } from '../../common/edge/routes/parse.ts';
import type { Route } from '../../common/edge/routes/route.ts';

export const ROUTES_KEY = 'x-routes';

/** The syntax of `--route`, or a mapping of its options. */
export type WrittenRoute = string | Readonly<Record<string, string | number | boolean | string[]>>;

/** Secrets are named by their keys in the project. Throws `SwarmError`. */
export function routeOf(written: WrittenRoute): Route {
  if (typeof written === 'string') return parseRoute(written);
  const options = Object.entries(written).filter(([key]) => !key.startsWith('x-'));
  return routeFromFields(
    options.flatMap(([key, values]) => [values].flat().map((value) => [key, `${value}`] as const)),
  );
}
