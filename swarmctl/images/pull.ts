import { type Reference, repositoryOf, versionOf } from '../../common/docker/images/reference.ts';
import type { ApiClient } from '../client/client.ts';
import type { Context } from '../output/context.ts';
import { type ProgressTarget, showProgress } from '../output/json-progress.ts';
import { registryAuth } from './registry-auth.ts';

export interface PullOptions {
  readonly platform?: string | undefined;
  /** Rules that the nodes meet which are to pull it. */
  readonly constraint?: readonly string[];
  /** Where progress goes; undefined for nowhere. */
  readonly progress: ProgressTarget | undefined;
}

export const CONSTRAINT_HELP =
  'run on every node that matches the constraint, e.g. node==worker-* or storage!=disk';

/** One engine would ignore constraints. */
export async function apiFor(
  { api }: Context,
  constraints: readonly string[] = [],
): Promise<ApiClient> {
  return constraints.length > 0 ? api.ofCluster() : api;
}

/** Has the node pull an image, and shows how it gets on. */
export async function pullImage(
  context: Context,
  image: Reference,
  options: PullOptions,
): Promise<void> {
  const auth = await registryAuth(repositoryOf(image), context);
  const api = await apiFor(context, options.constraint);
  const answer = await api.stream('POST', '/images/create', {
    query: {
      fromImage: repositoryOf(image),
      tag: versionOf(image),
      platform: options.platform,
      constraint: options.constraint,
    },
    headers: { 'X-Registry-Auth': auth },
  });
  await showProgress(answer, options.progress);
}
