import type { Pacing } from '../../common/async/time-slices.ts';
import { SwarmError } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import type { RequestOrigin } from '../../proto/gen/swarm/origin.ts';
import type { ConsensusApi } from '../consensus/types.ts';
import { outOfSequence } from '../store/errors.ts';
import type { Kind, ObjectTypes, ReadTx, RequestId, Store, WriteTx } from '../store/types.ts';
import { auditChange } from './audit.ts';
import { admitFeatures } from './feature-gate.ts';

/** What the control operations of a leader work with. */
export interface ControlContext extends Pacing {
  readonly store: Store;
  readonly members: Pick<ConsensusApi, 'members' | 'confirmRemoval'>;
  readonly random: Random;
  readonly clusterId: string;
  /** What the operation carries out, when an attempt before this one may have done so already. */
  readonly request?: RequestId | undefined;
  readonly origin?: RequestOrigin | undefined;
  /** A non-admin's checks, from `manager/server/policies.ts`. `writeOnce` runs this one before the write. */
  readonly authorize?: ((tx: ReadTx) => void) | undefined;
  /** A stack operation calls it once it holds the stack lock. */
  readonly authorizeScan?: (() => Promise<void>) | undefined;
}

/** What a write needs inside its transaction. Leader loops have it too. */
export type WriteContext = Pick<ControlContext, 'clock' | 'random' | 'origin'>;

export function now(context: WriteContext): Date {
  return new Date(context.clock.now());
}

/** Throws SWM_NOT_FOUND ("service X not found"). */
export function requireObject<K extends Kind>(tx: ReadTx, kind: K, id: string): ObjectTypes[K] {
  const object = tx.get(kind, id);
  if (object) return object;
  throw new SwarmError('SWM_NOT_FOUND', `${kind} ${id} not found`);
}

/**
 * Runs `write`, which returns the id of the object that it is about, unless an earlier attempt of the
 * same request did; resolves with that id after the commit, which includes the request's audit record.
 */
export function writeOnce(
  context: Pick<ControlContext, 'store' | 'request' | 'origin' | 'authorize'>,
  write: (tx: WriteTx) => string,
): Promise<string> {
  const { store, request } = context;
  const audited = (tx: WriteTx): string => {
    context.authorize?.(tx);
    auditChange(context, tx);
    return write(tx);
  };
  return request ? store.updateOnce(request, audited) : store.update(audited);
}

/**
 * The same for a `write` whose result is the object of `kind` as it should be. Resolves with that object
 * as the store has it after the commit. `write` has checked the feature gates, as `admitService` does.
 */
export async function writeAdmitted<K extends Kind>(
  context: ControlContext,
  kind: K,
  write: (tx: WriteTx) => ObjectTypes[K],
): Promise<ObjectTypes[K]> {
  let written: ObjectTypes[K] | undefined;
  const id = await writeOnce(context, (tx) => {
    written = write(tx);
    return written.id;
  });
  // Somebody may have removed it since; then what was written is the best answer.
  const object = context.store.view((tx) => tx.get(kind, id)) ?? written;
  if (object) return object;
  throw new SwarmError('SWM_NOT_FOUND', `${kind} ${id} was written, but has since been removed`);
}

/** `writeAdmitted` with the feature gates. Throws SWM_FAILED_PRECONDITION for a feature that nodes lack. */
export function writeObject<K extends Kind>(
  context: ControlContext,
  kind: K,
  write: (tx: WriteTx) => ObjectTypes[K],
): Promise<ObjectTypes[K]> {
  return writeAdmitted(context, kind, (tx) => {
    const after = write(tx);
    const before = context.store.view((committed) => committed.get(kind, after.id));
    admitFeatures(tx, kind, { before, after });
    return after;
  });
}

/**
 * `writeObject` for an object that is there: what `change` makes of it takes its place. Throws SWM_NOT_FOUND, and
 * SWM_OUT_OF_SEQUENCE when `version` is not one that the client may replace.
 */
export function updateObject<K extends Kind>(
  context: ControlContext,
  kind: K,
  { id, version }: { readonly id: string; readonly version: number },
  change: (object: ObjectTypes[K], tx: WriteTx) => ObjectTypes[K],
): Promise<ObjectTypes[K]> {
  return writeObject(context, kind, (tx) => {
    const object = requireObject(tx, kind, id);
    refuseStale(object, version);
    const updated = change(object, tx);
    tx.update(kind, updated);
    return updated;
  });
}

/**
 * Throws SWM_OUT_OF_SEQUENCE unless `version` is one at which `object` had the spec that it has now:
 * a client that read it then replaces a spec that it knows. What the swarm itself has written about
 * the object since then (the state of a node, the progress of an update) is no conflict.
 */
export function refuseStale({ meta }: ObjectTypes[Kind], version: number): void {
  const newest = meta?.version?.index ?? 0;
  const oldest = meta?.specVersion?.index ?? newest;
  if (version < oldest || version > newest) throw outOfSequence();
}
