import type { ServiceSpec } from '../../../common/api/docker/objects.ts';
import { ROUTES_LABEL } from '../../../common/edge/routes/route.ts';

export function hasRoutes(spec: Pick<ServiceSpec, 'Labels'> | undefined): boolean {
  return Boolean(spec?.Labels?.[ROUTES_LABEL]);
}

/** The routes as `--route` takes them, by name. */
export async function routesOf(spec: ServiceSpec | undefined): Promise<Map<string, string>> {
  if (!hasRoutes(spec)) return new Map();
  const { routeTexts } = await import('../../../common/edge/routes/label.ts');
  return routeTexts(spec?.Labels);
}
