import { isDeepStrictEqual } from 'node:util';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { StoreChange } from '../../store/types.ts';
import { isUnplaced, stateOf } from './tasks.ts';

/** Which changes can make a decision come out differently. The rest, most of them, is progress. */

export function isRelevantTaskChange(change: StoreChange & { kind: 'task' }): boolean {
  if (change.type === 'remove') return true;
  // The orchestrators alone create tasks; a service's other tasks need not be looked at for it.
  if (change.type === 'create') return false;
  const { object, old } = change;
  if (object.desiredState !== old.desiredState) return true;
  if (!isDeepStrictEqual(object.plannedMove, old.plannedMove)) return true;
  if (object.responseCheck?.phase !== old.responseCheck?.phase) return true;
  if (isUnplaced(object) !== isUnplaced(old)) return true;
  // A task that is held at READY may be what its predecessor's shutdown waits for.
  const first = object.desiredState === TaskState.READY ? TaskState.READY : TaskState.RUNNING;
  return stateOf(object) !== stateOf(old) && stateOf(object) >= first;
}

export function isRelevantNodeChange(change: StoreChange & { kind: 'node' }): boolean {
  if (change.type !== 'update') return true;
  const { object, old } = change;
  return (
    object.status?.state !== old.status?.state ||
    object.status?.addr !== old.status?.addr ||
    object.role !== old.role ||
    !isDeepStrictEqual(object.drain, old.drain) ||
    !isDeepStrictEqual(object.spec, old.spec) ||
    !isDeepStrictEqual(object.description, old.description)
  );
}
