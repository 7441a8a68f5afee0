import { stackState } from '../../../manager/stacks/revisions.ts';
import type { StoreChange } from '../../../manager/store/types.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../proto/gen/swarm/types.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { countOf, imageOf } from './apps.ts';

/** Traces the commits that explain a release or a replica count. */
export function traceReleases({ world, storeOracle }: SimCluster): void {
  const latest = new Map<string, string>();
  storeOracle.onCommit((_, changes) => {
    for (const change of changes) {
      const line = describe(change);
      if (!line || latest.get(change.object.id) === line) continue;
      latest.set(change.object.id, line);
      world.log('-', change.kind, line);
    }
  });
}

function describe(change: StoreChange): string | undefined {
  if (change.kind === 'service') return describeService(change.object);
  if (change.kind === 'task') return describeTask(change.object);
  if (change.kind === 'stack') return stackState(change.object);
  if (change.kind !== 'node') return undefined;
  return `${change.object.id} ${NodeState[change.object.status?.state ?? 0]}`;
}

export function describeService(service: Service): string {
  const { spec, updateStatus, canaryStatus, autoscaleStatus } = service;
  return [
    `${spec?.annotations?.name} ${imageOf(spec?.task)} x${countOf(service)}`,
    updateStatus?.message ?? canaryStatus?.message,
    canaryStatus?.results.at(-1)?.reason,
    autoscaleStatus?.decisions.at(-1)?.reason,
  ]
    .filter(Boolean)
    .join(' | ');
}

function describeTask({
  id,
  serviceAnnotations,
  slot,
  spec,
  canary,
  nodeId,
  status,
  desiredState,
}: Task): string {
  const state = status?.state ?? TaskState.NEW;
  const states = `${state < TaskState.RUNNING ? 'STARTING' : TaskState[state]}, desired ${TaskState[desiredState]}`;
  return `${serviceAnnotations?.name}.${slot} ${id.slice(0, 6)} ${imageOf(spec)}${canary ? ' marked' : ''} ${nodeId} ${states}`;
}
