// The route steps of service commands. Each loads its code only for a service with routes.

import type { ServiceObject, ServiceSpec } from '../../common/api/docker/objects.ts';
import { ROUTES_FEATURE_LEVEL, ROUTES_LABEL } from '../../common/edge/routes/route.ts';
import { ignoreNotFound } from '../client/client.ts';
import type { Context } from '../output/context.ts';
import { hasRoutes, routesOf } from '../output/objects/routes.ts';
import { requireSupport } from './support.ts';

export const TAKE_ROUTES = [
  '--take-routes',
  'take the routes that other services have, without downtime, once the new tasks are ready',
] as const;

export function takeRoutesQuery(flags: { readonly takeRoutes?: boolean }): Record<string, string> {
  return flags.takeRoutes ? { takeRoutes: '1' } : {};
}

export async function applyRouteFlags(
  context: Context,
  spec: ServiceSpec,
  add: readonly string[],
  remove: readonly string[] = [],
): Promise<ServiceSpec> {
  if (add.length === 0 && remove.length === 0) return spec;
  const { changeRoutes } = await import('./route-changes.ts');
  const { [ROUTES_LABEL]: before = '', ...others } = spec.Labels ?? {};
  const label = changeRoutes(before, add, remove);
  if (add.length > 0) await requireRouteSupport(context);
  return { ...spec, Labels: label ? { ...others, [ROUTES_LABEL]: label } : others };
}

export function requireRouteSupport(context: Context): Promise<void> {
  return requireSupport(context, ROUTES_FEATURE_LEVEL, 'routes');
}

interface RouteChange {
  readonly spec: ServiceSpec | undefined;
  readonly before?: ServiceSpec;
  /** The spec until now, whose routes may all be gone. */
  readonly replaced?: ServiceSpec;
}

/** Throws if a route does not serve, except one that is the same in `before`. */
export async function waitForServiceRoutes(
  context: Context,
  serviceId: string,
  { spec, before, replaced }: RouteChange,
  { quiet }: { readonly quiet?: boolean },
): Promise<void> {
  if (!hasRoutes(spec) && !hasRoutes(replaced)) return;
  const { waitForRoutes } = await import('./route-wait.ts');
  const [old, wanted] = await Promise.all([routesOf(before), routesOf(spec)]);
  const service = await context.api
    .get<ServiceObject>(`/services/${serviceId}`)
    .catch(ignoreNotFound);
  await waitForRoutes(context, {
    filters: [`service=${serviceId}`],
    outcome: 'The service stays deployed.',
    quiet,
    isRequired: ({ Name }) => old.get(Name) !== wanted.get(Name),
    isScaledToZero: () =>
      service?.Stopped || (!service?.AutoscaleStatus && spec?.Mode?.Replicated?.Replicas === 0),
  });
}

/** For a failed update: its rollback must be in effect too when the command ends. */
export async function waitForRestoredRoutes(context: Context, serviceId: string): Promise<void> {
  const { untilLoaded } = await import('./route-wait.ts');
  await untilLoaded(context, [`service=${serviceId}`]).catch(() => {});
}
