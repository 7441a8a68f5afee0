import { isSwarmError } from '../../base/errors.ts';
import { formatRoute } from './format.ts';
import { parseRoutes } from './parse.ts';
import { ROUTES_LABEL, type Route, routeName } from './route.ts';

/** The routes of a stored service as `--route` takes them, by name. */
export function routeTexts(
  labels: Readonly<Record<string, string>> | undefined,
): Map<string, string> {
  return new Map(storedRoutes(labels).map((route) => [routeName(route), formatRoute(route)]));
}

export function storedRoutes(labels: Readonly<Record<string, string>> | undefined): Route[] {
  try {
    return parseRoutes(labels?.[ROUTES_LABEL] ?? '');
  } catch (error) {
    // Earlier releases stored the label without validating it.
    if (isSwarmError(error)) return [];
    throw error;
  }
}
