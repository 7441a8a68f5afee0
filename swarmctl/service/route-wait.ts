import type { ApiRoute } from '../../common/docker/api-routes.ts';
import { CliError } from '../cli-error.ts';
import { ApiError, filtersQuery, ignoreNotFound } from '../client.ts';
import { type Context, print } from '../context.ts';
import { Lines } from '../output/lines.ts';
import { escapeLine } from '../output/text-output.ts';
import { poll } from '../poll.ts';

/** Long enough for an ACME order. */
const PENDING_TIMEOUT_MS = 90_000;
/** Entry nodes may briefly report the state from before the change. */
const GRACE_MS = 3_000;

interface RouteWait {
  readonly kind: 'service' | 'stack';
  /** The ID of the service, or the name of the stack. */
  readonly id: string;
  readonly quiet: boolean | undefined;
  /** Whether this command added or changed the route. Other routes only cause warnings. */
  isChanged(route: ApiRoute): boolean;
  isScaledToZero(route: ApiRoute): boolean;
}

/** Prints the URLs, and throws if a changed route is failing. Resolves to false after a warning. */
export async function waitForRoutes(context: Context, wait: RouteWait): Promise<boolean> {
  const routes = await settledRoutes(context, wait);
  if (!wait.quiet && routes.length > 0) {
    print(context, ['Routes:', ...routes.map((route) => routeLine(route, wait))].join('\n'));
  }
  const unserved = routes.filter((route) => isUnserved(route, wait));
  const failed = unserved.filter((route) => route.State === 'failing' && wait.isChanged(route));
  for (const route of unserved) {
    if (!failed.includes(route)) context.err.write(`WARNING: ${problemOf(route)}\n`);
  }
  if (!failed[0]) return unserved.length === 0;
  const remedy = `The ${wait.kind} stays deployed. Fix the cause, then check with "swarmctl why ${failed[0].Host}".`;
  throw new CliError([...failed.map(problemOf), remedy].join('\n'));
}

async function settledRoutes(context: Context, wait: RouteWait): Promise<readonly ApiRoute[]> {
  const answers = poll(() => fetchRoutes(context, wait));
  const screen = new Lines(context, wait);
  const began = performance.now();
  for (;;) {
    const { value: routes = [] } = await answers.next();
    const elapsedMs = performance.now() - began;
    const awaited = routes.find((route) => {
      const isExpected = route.State === 'pending' && wait.isChanged(route);
      return isUnserved(route, wait) && elapsedMs < (isExpected ? PENDING_TIMEOUT_MS : GRACE_MS);
    });
    screen.show(awaited?.State === 'pending' ? [problemOf(awaited)] : []);
    if (!awaited) return routes;
  }
}

/** Undefined from a release that lacks the endpoint. */
async function fetchRoutes(
  { api }: Context,
  { id, kind }: RouteWait,
): Promise<ApiRoute[] | undefined> {
  const query = filtersQuery([`${kind}=${id}`]);
  try {
    return await api.get('/routes', { ...query, nodes: 1 });
  } catch (error) {
    // Too many routes and entry nodes for one response: the managers' view has to do.
    if (error instanceof ApiError && error.status === 400) return api.get('/routes', query);
    return ignoreNotFound(error);
  }
}

function isUnserved(route: ApiRoute, wait: RouteWait): boolean {
  return route.State !== 'serving' && !isIdle(route, wait);
}

/** A redirect has no port, and needs no task. */
function isIdle(route: ApiRoute, wait: RouteWait): boolean {
  return route.Port > 0 && wait.isScaledToZero(route);
}

function routeLine(route: ApiRoute, wait: RouteWait): string {
  const target = route.Port > 0 ? `${route.ServiceName}:${route.Port}` : 'redirect';
  const state = isIdle(route, wait) ? 'no replicas' : route.State;
  return escapeLine(`  ${route.URL} -> ${target}${state === 'serving' ? '' : ` (${state})`}`);
}

function problemOf({ Message, Name, State }: ApiRoute): string {
  return escapeLine(`route ${Name} is ${State}: ${Message}`);
}
