import type { ServiceObject } from '../../common/api/docker/objects.ts';
import {
  STACK_LABEL,
  type StackObject,
  type StackRevision,
} from '../../common/api/stacks/stack.ts';
import { CliError } from '../base/cli-error.ts';
import { filtersQuery, ignoreNotFound, isNotFound } from '../client/client.ts';
import type { Context } from '../output/context.ts';

export function stackPath(name: string, action = ''): string {
  if (name === '') throw new CliError('the stack name is empty');
  return `/stacks/${encodeURIComponent(name)}${action && `/${action}`}`;
}

/** Selects a stack's objects in any list. */
export const stackFilter = (name: string): string => `label=${STACK_LABEL}=${name}`;

export async function findStack(context: Context, name: string): Promise<StackObject | undefined> {
  return context.api.get<StackObject>(stackPath(name)).catch(ignoreNotFound);
}

export function revisionsOf(context: Context, name: string): Promise<StackRevision[]> {
  return context.api.get<StackRevision[]>(stackPath(name, 'revisions'));
}

export function stackServices(context: Context, name: string): Promise<ServiceObject[]> {
  return context.api.get<ServiceObject[]>('/services', filtersQuery([stackFilter(name)]));
}

/** For `catch`, on a route that 0.2.0 lacks. */
export function explainOldDaemon(error: unknown): never {
  if (!isNotFound(error) || error.message !== 'page not found') throw error;
  throw new CliError(
    'the daemon does not support this command: upgrade the swarm to swarm-ts 0.3.0 or later',
  );
}
