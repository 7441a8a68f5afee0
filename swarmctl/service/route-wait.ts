import type { ApiRoute } from '../../common/api/routes.ts';
import type { StackObject } from '../../common/api/stacks/stack.ts';
import { groupBy } from '../../common/base/group-by.ts';
import { truncatedList } from '../../common/base/text.ts';
import { CliError } from '../base/cli-error.ts';
import { ApiError, filtersQuery, ignoreNotFound } from '../client/client.ts';
import { poll } from '../client/poll.ts';
import { type Context, print } from '../output/context.ts';
import { Lines } from '../output/lines.ts';
import { escapeLine } from '../output/text-output.ts';

/** Long enough for an ACME order. */
const PENDING_TIMEOUT_MS = 90_000;
/** Entry nodes may briefly report the state from before the change. */
const GRACE_MS = 3_000;
const ROUTES_SHOWN = 3;

interface Scope {
  /** Filters of `GET /routes`. */
  readonly filters: readonly string[];
  /** A sentence on what remains in effect after a failure. */
  readonly outcome: string;
  readonly quiet: boolean | undefined;
}

interface RouteWait extends Scope {
  /** Whether the command fails unless the route serves. Other routes only cause warnings. */
  isRequired(route: ApiRoute): boolean;
  isScaledToZero(route: ApiRoute): boolean;
  /** Replaces the warning about routes whose requests fail. */
  onFailingRequests?(): Promise<void>;
  /** The errors that the site check got. */
  readonly answers?: NonNullable<StackObject['Answers']>;
}

/** Prints the URLs, and throws if a required route does not serve. */
export async function waitForRoutes(context: Context, wait: RouteWait): Promise<void> {
  const routes = await settledRoutes(context, wait);
  await untilLoaded(context, wait.filters);
  if (!wait.quiet && routes.length > 0) {
    print(context, ['Routes:', ...routes.map((route) => routeLine(route, wait))].join('\n'));
  }
  const down = routes.find((route) => route.DownNodes && wait.isRequired(route))?.DownNodes;
  if (down) {
    context.err.write(
      `WARNING: entry nodes are down (${truncatedList(down, ROUTES_SHOWN)}). If their proxies still run, the previous allow and basic-auth apply there until they reconnect: start swarmd, or take them out of DNS.\n`,
    );
  }
  const others = routes.filter(({ RequestsFail }) => !(RequestsFail && wait.onFailingRequests));
  reportProblems(context, others, wait);
  if (others.length < routes.length) await wait.onFailingRequests?.();
}

/** Waits until the entry nodes have loaded the last change to the routes of one service or stack, even a removal. */
export async function untilLoaded({ api }: Context, filters: readonly string[]): Promise<void> {
  await api.get('/routes', { ...filtersQuery(filters), loaded: 1 }).catch(ignoreNotFound);
}

/** Runs `change`, and waits until the entry nodes have loaded it. Throws if a route stops serving. */
export async function applyToRoutes(
  context: Context,
  scope: Scope,
  change: () => Promise<void>,
): Promise<void> {
  const routes = await context.api.get<ApiRoute[]>('/routes', filtersQuery(scope.filters));
  const before = new Map(routes.map(({ Name, State }) => [Name, State]));
  await change();
  const wait: RouteWait = {
    ...scope,
    isRequired: ({ Name, State }) =>
      before.get(Name) === 'serving' || (before.get(Name) === 'failing' && State === 'pending'),
    isScaledToZero: () => false,
  };
  reportProblems(context, await settledRoutes(context, wait), wait);
}

function reportProblems(context: Context, routes: readonly ApiRoute[], wait: RouteWait): void {
  const unserved = routes.filter((route) => isUnserved(route, wait));
  // Such failures predate the command, whose update has compared the responses of both versions.
  const failed = unserved.filter((route) => wait.isRequired(route) && !route.RequestsFail);
  for (const problem of problemsOf(unserved.filter((route) => !failed.includes(route))))
    context.err.write(`WARNING: ${problem}\n`);
  const bridged = routes.filter(
    ({ State, NextCertificate }) => State === 'serving' && NextCertificate,
  );
  for (const problem of problemsOf(bridged)) context.err.write(`WARNING: ${problem}\n`);
  if (!failed[0]) return;
  const step = failed.some(({ State }) => State === 'failing') ? 'Fix the cause' : 'Wait';
  const remedy = `${wait.outcome} ${step}, then check with "swarmctl why ${failed[0].Host}".`;
  throw new CliError([...problemsOf(failed), remedy].join('\n'));
}

async function settledRoutes(context: Context, wait: RouteWait): Promise<readonly ApiRoute[]> {
  const answers = poll(() => fetchRoutes(context, wait));
  const screen = new Lines(context, wait);
  const began = performance.now();
  for (;;) {
    const { value: routes = [] } = await answers.next();
    const elapsedMs = performance.now() - began;
    const awaited = routes.find((route) => {
      if (
        route.NextCertificate === 'pending' &&
        wait.isRequired(route) &&
        elapsedMs < PENDING_TIMEOUT_MS
      )
        return true;
      const isExpected = route.State === 'pending' && wait.isRequired(route);
      return isUnserved(route, wait) && elapsedMs < (isExpected ? PENDING_TIMEOUT_MS : GRACE_MS);
    });
    screen.show(awaited && awaited.State !== 'failing' ? problemsOf([awaited]) : []);
    if (!awaited) return routes;
  }
}

/** Undefined from a release that lacks the endpoint. */
async function fetchRoutes({ api }: Context, { filters }: Scope): Promise<ApiRoute[] | undefined> {
  const query = filtersQuery(filters);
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
  const state = route.State !== 'serving' && isIdle(route, wait) ? 'no replicas' : route.State;
  const answer = wait.answers?.find(({ Name }) => Name === route.Name)?.Answer;
  const isAsleep = wait.answers && route.Port > 0 && route.ReadyTasks === 0;
  const checked = isAsleep ? 'sleeping, so not checked' : answer && `answers ${answer}`;
  const note = state === 'serving' ? checked : state;
  return escapeLine(`  ${route.URL} -> ${target}${note ? ` (${note})` : ''}`);
}

/** One line per cause: a failed entry node affects every route. */
function problemsOf(routes: readonly ApiRoute[]): string[] {
  const causes = groupBy(routes, ({ State, Message }) => `${State}: ${Message}`);
  return Array.from(causes, ([cause, group]) => {
    const names = truncatedList(
      group.map(({ Name }) => Name),
      ROUTES_SHOWN,
    );
    return escapeLine(
      group.length > 1 ? `routes ${names} are ${cause}` : `route ${names} is ${cause}`,
    );
  });
}
