/** What a deploy asks the cluster for the sake of relative bind mounts. */

import { resolve } from 'node:path';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
} from '../../../common/api/data/cluster-volumes.ts';
import type { NodeObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { taskReasonOf } from '../../../common/api/health/task-reason.ts';
import type { StackPlan, StackSpec } from '../../../common/api/stacks/stack.ts';
import { SEED_LABEL } from '../../../common/data/volume-policy.ts';
import { SEED_FEATURE_LEVEL } from '../../../common/data/volume-seed.ts';
import { containerSpecsOf } from '../../../common/workloads/options/sidecars.ts';
import { SEED_CONFLICT_ADVICE } from '../../../common/workloads/tasks/errors.ts';
import { isWithin } from '../../base/platform/paths.ts';
import { ApiError, filtersQuery } from '../../client/client.ts';
import type { LoadedProject } from '../../compose/project.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { stackFilter } from '../api.ts';
import type { Conversion, ConvertOptions } from '../convert/index.ts';

export async function seedingOptions(
  { api }: Context,
  { project, disabledServices }: LoadedProject,
): Promise<Pick<ConvertOptions, 'hasOlderNodes' | 'volumes'>> {
  const binds = Object.values({ ...disabledServices, ...project.services })
    .flatMap(({ volumes = [] }) => volumes)
    .filter(({ relative }) => relative);
  if (binds.length === 0) return {};
  const nodes = await api.get<NodeObject[]>('/nodes');
  // As in the managers' feature gate, a worker that is down does not count.
  const hasOlderNodes = nodes
    .filter(({ Spec, Status }) => Spec.Role === 'manager' || Status.State !== 'down')
    .some(({ Description }) => (Description.Engine.FeatureLevel ?? Infinity) < SEED_FEATURE_LEVEL);
  const written = [
    ...new Set(binds.filter((bind) => !bind.read_only).map(({ source = '' }) => resolve(source))),
  ];
  const isNested = written.some((a) => written.some((b) => a !== b && isWithin(a, b)));
  if (!isNested) return { hasOlderNodes };
  const { Volumes } = await api.get<ClusterVolumes>(CLUSTER_VOLUMES_PATH);
  return { hasOlderNodes, volumes: new Set(Volumes.map(({ Name }) => Name)) };
}

/** Gives deferred volumes to the services that restart anyway, unless the managers would refuse that. */
export async function withDeferredVolumes(
  first: Conversion,
  convert: (replaced: ReadonlySet<string>) => Conversion,
  dryRun: (spec: StackSpec) => Promise<StackPlan>,
): Promise<Conversion> {
  if (first.deferred.size === 0) return first;
  const { Changes } = await dryRun(first.spec);
  const isJob = (name: string) =>
    first.spec.Services.some(
      ({ Spec: { Name, Mode } }) => Name === name && (Mode?.ReplicatedJob || Mode?.GlobalJob),
    );
  const replaced = Changes.filter(
    ({ Kind, Name }) => Kind === 'service' && first.deferred.has(Name),
  )
    // An update of a cron job restarts nothing.
    .filter(({ Name, Restarts }) => Restarts || isJob(Name))
    .map(({ Name }) => Name);
  if (replaced.length === 0) return first;
  const second = convert(new Set(replaced));
  try {
    await dryRun(second.spec);
    return second;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status >= 500) throw error;
    const warning = `the relative bind mounts of ${replaced.join(', ')} cannot become volumes: ${error.message}`;
    return { ...first, warnings: [...first.warnings, escapeLine(warning)] };
  }
}

/** A conflict leaves the stack healthy, but part of the deploy has not taken effect. */
export async function warnOfSeedConflicts(
  context: Context,
  stack: string,
  { Services }: StackSpec,
): Promise<void> {
  const mounts = Services.flatMap(({ Spec }) => containerSpecsOf(Spec)).flatMap(
    ({ Mounts = [] }) => Mounts,
  );
  if (!mounts.some(({ VolumeOptions }) => VolumeOptions?.Labels?.[SEED_LABEL])) return;
  const query = filtersQuery([stackFilter(stack), 'desired-state=running']);
  // The deploy has succeeded, whatever happens to this request.
  const tasks = await context.api.get<TaskObject[]>('/tasks', query).catch(() => []);
  const conflicted = tasks.filter((task) => taskReasonOf(task) === 'seed-conflict');
  for (const message of new Set(conflicted.map(({ Status }) => Status.Message ?? ''))) {
    context.err.write(`WARNING: ${escapeLine(message)}. ${SEED_CONFLICT_ADVICE}\n`);
  }
}
