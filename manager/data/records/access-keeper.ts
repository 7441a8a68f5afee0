import { STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import type { VolumeAccess } from '../../../proto/gen/swarm/volume_access.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { knownSpecs } from '../../model/releases/facts.ts';
import { mountsIn } from '../../model/specs/specs.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import { accessOf, indexMounts, putAccess } from '../../model/volumes/access.ts';
import {
  containerMounts,
  isTemplate,
  mayOverlap,
  type NamedMount,
  namedMounts,
} from '../../model/volumes/named-mounts.ts';
import { knowsAllVolumes } from '../../model/volumes/ownership.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

/** Stores the access records of an earlier release's mounts, and removes those without data or mounts. */
export class AccessKeeper implements Controller {
  readonly name = 'volume-access';
  readonly throttleMs = 200;
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    return isRelevant(change, tx) ? [CLUSTER] : [];
  }

  async reconcile(_key: Key, { slices }: Attempt): Promise<void> {
    const { store } = this.#components;
    const view = store.view((tx) => tx);
    if (!supportsLevel(view, STAMPS_FEATURE_LEVEL)) return;
    const index = indexMounts(view);
    const missing = [...index.keys()].filter((key) => !view.get('volumeAccess', key));
    if (missing.length > 0) {
      await store.batch(missing, (tx, key) => {
        const access = !tx.get('volumeAccess', key) && accessOf(tx, key, index);
        if (access) putAccess(tx, access);
      });
    }
    if (view.count('volumeAccess') === 0 || !knowsAllVolumes(view)) return;
    for (const { id } of [...view.all('volumeAccess')]) {
      if (!index.get(id) && isObsolete(view, id))
        await store.update((tx) => isObsolete(tx, id) && tx.remove('volumeAccess', id));
      if (slices.isUsedUp) await slices.next();
    }
  }
}

function isRelevant(change: StoreChange, tx: ReadTx): boolean {
  if (change.kind === 'claim' || change.kind === 'protection') return change.type === 'remove';
  if (change.kind === 'node') {
    if (change.type !== 'update') return change.type === 'remove';
    const { old, object } = change;
    return (
      old.role !== object.role ||
      old.description?.featureLevel !== object.description?.featureLevel ||
      old.volumesUnreported !== object.volumesUnreported
    );
  }
  if (change.kind !== 'service') return false;
  if (change.type === 'update' && change.old.spec === change.object.spec) return false;
  const kept = new Set(
    change.type === 'remove' ? [] : namedMounts(change.object.spec).map(({ key }) => key),
  );
  const before = change.type === 'update' ? change.old : change.object;
  return (
    knownSpecs(before)
      .flatMap(namedMounts)
      .some(({ key }) => !kept.has(key)) || [...kept].some((key) => !tx.get('volumeAccess', key))
  );
}

function isObsolete(tx: ReadTx, id: string): boolean {
  const access = tx.get('volumeAccess', id);
  return access !== undefined && !hasData(tx, id) && !isMounted(tx, access);
}

function hasData(tx: ReadTx, id: string): boolean {
  // A standby copy and policies can outlast the volume, and remain its owner's.
  if (tx.get('protection', id)) return true;
  if (!isTemplate(id)) return tx.find('claim', { volume: id }).length > 0;
  for (const { volume } of tx.all('claim')) if (mayOverlap(id, volume)) return true;
  return false;
}

/** An automatic rollback, and a task of an older spec, mount it without another request. */
function isMounted(tx: ReadTx, { id, mounts }: VolumeAccess): boolean {
  const hasKey = ({ key }: NamedMount) => key === id;
  for (const service of tx.all('service'))
    if (knownSpecs(service).flatMap(namedMounts).some(hasKey)) return true;
  return mounts
    .flatMap(({ stack }) => tx.find('task', { stack }))
    .filter((task) => isRunnable(task) && tx.get('service', task.serviceId))
    .some((task) =>
      containerMounts({ mounts: mountsIn(task.spec) }, task.serviceAnnotations).some(hasKey),
    );
}
