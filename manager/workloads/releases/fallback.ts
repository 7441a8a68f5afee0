import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { EndpointSpec, type TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import { limitRefusal } from '../../admission/service/stack-limits.ts';
import { removedReferences } from '../../model/references.ts';
import { releasesOf } from '../../model/releases/record.ts';
import type { Versioned } from '../../model/routes/task-targets.ts';
import { completedTaskOf } from '../../model/services/completed.ts';
import { withCurrentCredentials } from '../../model/specs/sidecars.ts';
import { dataMounts } from '../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../store/types.ts';

export type Template = Pick<Task, 'spec' | 'specVersion'> & Versioned;

/** The release that served before the rejected one; undefined if that cannot or may not run again. */
export function fallbackOf(tx: ReadTx, service: Service): Template | undefined {
  const { accepted, barrier } = releasesOf(service);
  const { spec: former, version } = (barrier ? barrier.release : accepted) ?? {};
  if (!former || !service.spec) return undefined;
  const spec = withCurrentCredentials({ ...service.spec, task: former.task }, service.spec);
  const isUsable =
    keepsDataOf(service, spec.task) &&
    !completedTaskOf(service, tx.find('task', { serviceId: service.id }), former) &&
    removedReferences(tx, spec).length === 0 &&
    !limitRefusal(tx, { ...service, spec });
  const endpoint = { spec: former.endpoint ?? EndpointSpec.create() };
  return isUsable ? { spec: spec.task, specVersion: version, endpoint } : undefined;
}

/** Otherwise the service may have no volume policy left that would lead such a task to its data. */
export function keepsDataOf({ spec }: Service, task: TaskSpec | undefined): boolean {
  const sources = new Set(dataMounts(spec?.task).map(({ source }) => source));
  return dataMounts(task).every(({ source }) => sources.has(source));
}
