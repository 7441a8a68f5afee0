import { isSwarmError } from '../errors.ts';
import { formatRoute } from './format.ts';
import { parseRoutes } from './parse.ts';
import { ROUTES_LABEL, routeName } from './route.ts';

/** The routes of a stored service as `--route` takes them, by name. */
export function routeTexts(
  labels: Readonly<Record<string, string>> | undefined,
): Map<string, string> {
  try {
    const routes = parseRoutes(labels?.[ROUTES_LABEL] ?? '');
    return new Map(routes.map((route) => [routeName(route), formatRoute(route)]));
  } catch (error) {
    // Earlier releases stored the label without validating it.
    if (isSwarmError(error)) return new Map();
    throw error;
  }
}
