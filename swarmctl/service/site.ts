// Asks the managers whether the site still works after a change that makes no revision.

import { setTimeout as delay } from 'node:timers/promises';
import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { Site, SiteRoute } from '../../common/api/health/site.ts';
import { STACK_LABEL } from '../../common/api/stacks/stack.ts';
import { escapeLine } from '../../common/base/escape.ts';
import { CliError } from '../base/cli-error.ts';
import { ApiError } from '../client/client.ts';
import { poll, THROUGH_RESTART } from '../client/poll.ts';
import type { Context } from '../output/context.ts';
import { Lines } from '../output/lines.ts';

/** A hanging site must not delay its repair. */
const BEFORE_TIMEOUT_MS = 1_000;

/** A volume or node stands for the services that use it, and their stacks. */
export interface SiteScope {
  readonly stack?: string | readonly string[];
  readonly volume?: readonly string[];
  readonly node?: string;
  /** What clients get counts too. */
  readonly clients?: boolean;
}

/** A route stays worse than it was. */
export class SiteError extends CliError {}

export interface SiteChange {
  /** Precedes ", but": what stays in effect after a failure. */
  readonly done: string;
  /** Such a command also fails for a route that was broken before it. */
  readonly isRepair?: boolean;
  readonly quiet?: boolean | undefined;
}

/** Throws if a route stays worse than it was. Warns of those that fail regardless of the change. */
export type ConfirmSite = (change: SiteChange) => Promise<void>;

/** Call this before the change, and its result afterwards. */
export async function watchSite(context: Context, scope: SiteScope): Promise<ConfirmSite> {
  const before = fetchSite(context, scope).catch(() => undefined);
  await Promise.race([before, delay(BEFORE_TIMEOUT_MS, undefined, { ref: false })]);
  return async (change) =>
    warnOfSite(context, await requireSite(context, scope, change, await before));
}

/** For an update. A service outside a stack has only its own routes, which its response check covers. */
export function stacksOf(services: readonly ServiceObject[]): SiteScope {
  return { stack: [...new Set(services.flatMap(({ Spec }) => Spec.Labels?.[STACK_LABEL] ?? []))] };
}

function warnOfSite({ err }: Context, site: Site | undefined): void {
  for (const { Problem } of site?.Routes ?? [])
    if (Problem) err.write(`WARNING: ${Problem.map(escapeLine).join('\n')}\n`);
}

/** Like `ConfirmSite`, without the warnings. */
export async function requireSite(
  context: Context,
  scope: SiteScope,
  { done, isRepair, quiet = false }: SiteChange,
  before?: Site,
): Promise<Site | undefined> {
  const worked = before?.Routes.filter(({ Change }) => Change !== 'worse') ?? [];
  const recovered = worked.flatMap(({ Name, Change }) => (Change ? Name : []));
  const read = async (wait: boolean) =>
    (await poll(() => fetchSite(context, scope, { recovered, wait }), THROUGH_RESTART).next())
      .value;
  const first = await read(false);
  if (first?.State !== 'pending') return first;
  const isRequired = ({ Name }: SiteRoute) =>
    (isRepair && !first.HasStopped) || worked.some((one) => one.Name === Name);
  const worse = first.Routes.filter(({ Change }) => Change === 'worse');
  if (worse.length > 0 && !worse.some(isRequired)) return first;
  const screen = new Lines(context, { quiet });
  screen.show(worse.map(({ Problem }) => `Checking the site: ${Problem?.[0]}`));
  const last = await read(true);
  screen.show([]);
  const failed =
    last?.Routes.filter((route) => route.Change === 'worse' && isRequired(route)) ?? [];
  if (failed.length === 0) return last;
  const lines = new Set(failed.flatMap(({ Problem = [] }) => Problem));
  throw new SiteError(`${escapeLine(done)}, but ${[...lines].map(escapeLine).join('\n')}`);
}

/** Undefined from Docker and older daemons, which answer 404, or 403 to a user who is no admin. */
async function fetchSite(
  { api }: Context,
  scope: SiteScope,
  options?: { readonly recovered: readonly string[]; readonly wait: boolean },
): Promise<Site | undefined> {
  if (!scope.stack?.length && !scope.volume?.length && !scope.node) return undefined;
  try {
    return await api.get<Site>('/site', { ...scope, ...options });
  } catch (error) {
    if (error instanceof ApiError && [403, 404].includes(error.status)) return undefined;
    throw error;
  }
}
