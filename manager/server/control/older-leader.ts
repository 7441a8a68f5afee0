import { levelOf } from '../../../common/feature-level.ts';
import { FEATURE_LEVEL } from '../../../common/version.ts';
import type { ConfigSpec } from '../../../proto/gen/swarm/specs.ts';
import { checkFeatures, checkPromotion, requireLevel } from '../../admission/feature-gate.ts';
import { refuseRotatedName } from '../../secrets/operations.ts';
import { emptyObject } from '../../store/kinds.ts';
import type { FileKind, Kind, ObjectTypes, Store } from '../../store/types.ts';
import type { ControlApi } from '../../types.ts';
import { ADOPTION } from '../../volumes/operations.ts';
import { operationsVia } from '../operations.ts';

/** No earlier leader knows the operations of `OperationApi`. */
const OPERATIONS = { name: 'this operation', level: 2, scope: 'managers' } as const;

/**
 * The operations of `leader`, with the feature checks made here if its release is older: it would
 * accept such a request and drop the fields that it does not know.
 */
export function guardOlderLeader(
  leader: ControlApi,
  { store, leaderId }: { readonly store: Pick<Store, 'view'>; readonly leaderId: string },
): ControlApi {
  const level = store.view((tx) => levelOf(tx.get('node', leaderId)?.description));
  if (level === undefined || level >= FEATURE_LEVEL) return leader;

  const check = <K extends Kind>(kind: K, id: string, spec: object) =>
    store.view((tx) => {
      const before = tx.get(kind, id);
      const after = { ...(before ?? emptyObject(kind, id)), spec } as ObjectTypes[K];
      checkFeatures(tx, kind, { before, after });
    });
  const create =
    <S extends object, R>(kind: Kind, call: (spec: S) => Promise<R>) =>
    async (spec: S) => {
      check(kind, '', spec);
      return call(spec);
    };
  const createFile = <R>(kind: FileKind, call: (spec: ConfigSpec) => Promise<R>) =>
    create(kind, (spec: ConfigSpec) => {
      store.view((tx) => refuseRotatedName(tx, kind, spec));
      return call(spec);
    });
  const update =
    <A extends [string, number, object, ...unknown[]], R>(
      kind: Kind,
      call: (...args: A) => Promise<R>,
    ) =>
    async (...args: A) => {
      check(kind, args[0], args[2]);
      return call(...args);
    };
  return {
    ...leader,
    ...operationsVia(async (name, request) => {
      store.view((tx) => requireLevel(tx, name === 'adoptVolume' ? ADOPTION : OPERATIONS));
      return leader[name](request);
    }),
    createService: create('service', leader.createService),
    createNetwork: create('network', leader.createNetwork),
    createSecret: createFile('secret', leader.createSecret),
    createConfig: createFile('config', leader.createConfig),
    updateService: update('service', leader.updateService),
    updateSecret: update('secret', leader.updateSecret),
    updateConfig: update('config', leader.updateConfig),
    updateNode: update('node', (id, version, spec) => {
      store.view((tx) => {
        const node = tx.get('node', id);
        if (node) checkPromotion(tx, node, spec);
      });
      return leader.updateNode(id, version, spec);
    }),
    updateCluster: async (version, spec, rotation) => {
      const [cluster] = store.view((tx) => [...tx.all('cluster')]);
      check('cluster', cluster?.id ?? '', spec);
      return leader.updateCluster(version, spec, rotation);
    },
  };
}
