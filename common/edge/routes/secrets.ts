import type { RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import type { Route } from './route.ts';

export function routeSecrets({ cert, basicAuth }: Route): RouteSecret[] {
  return [cert ?? [], basicAuth ?? []].flat();
}

export function mapRouteSecrets(route: Route, map: (secret: RouteSecret) => RouteSecret): Route {
  const { cert, basicAuth } = route;
  return { ...route, cert: cert && map(cert), basicAuth: basicAuth && map(basicAuth) };
}
