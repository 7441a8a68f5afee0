import type { ServiceSpec } from '../../common/docker/api-types.ts';
import { ROUTES_LABEL } from '../../common/routes/route.ts';

export function hasRoutes(spec: Pick<ServiceSpec, 'Labels'> | undefined): boolean {
  return Boolean(spec?.Labels?.[ROUTES_LABEL]);
}

/** The routes as `--route` takes them, by name. */
export async function routesOf(spec: ServiceSpec | undefined): Promise<Map<string, string>> {
  if (!hasRoutes(spec)) return new Map();
  const { routeTexts } = await import('../../common/routes/label.ts');
  return routeTexts(spec?.Labels);
}
