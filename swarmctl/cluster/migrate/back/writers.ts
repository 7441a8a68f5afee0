import type { Writer } from '../plan/batch.ts';
import type { Member } from '../plan/data-uses.ts';
import { specAtTarget } from '../plan/objects.ts';
import type { Scope } from '../plan/scope.ts';
import { isElsewhere, wayBack } from '../plan/stopping.ts';
import type { Workload } from '../plan/workloads.ts';

/** Undefined unless the way back starts the service: the import stopped it, or a user did while it runs here. */
export function writerOf(
  scope: Scope,
  { workload, uses }: Member,
  isHere: boolean,
): Writer | undefined {
  const { source, blockers } = scope;
  const { name, spec, state, movedTo } = workload;
  const here = isHere ? specAtTarget(scope, workload) : undefined;
  const starting = (one: Workload) => ({ workload: one, wayBack: wayBack(source, one, uses) });
  if (state === 'idle' && here?.Mode?.Replicated?.Replicas) {
    const places = new Map(
      uses.map(({ slot, nodeId }) => [slot, { slot, nodeId, taskId: '', anonymous: {} }]),
    );
    return starting({
      ...workload,
      spec: { ...spec, Mode: here.Mode },
      replicas: [...places.values()],
    });
  }
  // Every Compose container that has exited counts as stopped.
  if (state !== 'stopped' || (source.project && !movedTo && !here)) return undefined;
  const writer = starting(workload);
  // A recovered cluster may have another ID.
  if (isElsewhere(scope, workload) && !isHere)
    blockers.add(
      `${name} moved to another cluster, ${movedTo}: select that with --context. If it is lost, start the source with its old data: ${source.project ? 'docker compose start' : writer.wayBack.command}`,
    );
  return writer;
}
