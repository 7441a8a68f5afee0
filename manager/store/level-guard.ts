import { FEATURE_LEVEL, VERSION } from '../../common/base/version.ts';
import { requireManagerLevel } from '../../common/cluster/feature-level.ts';
import type { StateMachine } from '../consensus/types.ts';
import type { Store } from './types.ts';

export interface GuardedStore extends StateMachine {
  readonly store: Store;
}

/**
 * Makes Raft fail as soon as the store requires a higher feature level than this release has, as after
 * a downgrade. The manager then neither leads nor writes a snapshot without the fields unknown to it.
 */
export function guardedByLevel(store: Store & StateMachine, clusterId: string): GuardedStore {
  const check = () => {
    const required = store.view((tx) => tx.get('cluster', clusterId)?.requiredFeatureLevel);
    requireManagerLevel(`this node (${VERSION})`, FEATURE_LEVEL, required);
  };
  return {
    store,
    apply(index, data) {
      store.apply(index, data);
      check();
    },
    async restore(index, chunks) {
      await store.restore(index, chunks);
      check();
    },
    snapshot: () => store.snapshot(),
    discardProposals: () => store.discardProposals(),
  };
}
