import { holdAgainst, mountsData } from '../../model/volumes/holds.ts';
import type { ReadTx } from '../../store/types.ts';
import { hasFreeAddress } from '../allocator/addresses.ts';
import type { FilterContext } from './filters/filter.ts';
import { NO_AFFINITY, volumeAffinity } from './volume-affinity.ts';

/** What filters ask of the store, each question answered once. */
export function filterContext(view: <T>(read: (tx: ReadTx) => T) => T): FilterContext {
  const free = new Map<string, boolean>();
  return {
    mayBeHeld: (task) => view((tx) => tx.count('hold') > 0 && mountsData(tx, task)),
    holdAgainst: (task, nodeId) => view((tx) => holdAgainst(tx, task, nodeId)),
    volumeAffinity: (task) => view((tx) => volumeAffinity(tx, task)),
    hasFreeAddress(networkId, task) {
      // A node cannot preempt the task that it is to run.
      const key = `${networkId} ${task.id}`;
      const known = free.get(key);
      if (known !== undefined) return known;
      const answer = view((tx) => {
        const network = tx.get('network', networkId);
        return network === undefined || hasFreeAddress(tx, network, { tasks: [task] });
      });
      free.set(key, answer);
      return answer;
    },
  };
}

/** For the target of a move, which ends the claims and holds that tie tasks to the source. */
export function contextAfterMove(tx: ReadTx): FilterContext {
  const context = filterContext((read) => read(tx));
  return { ...context, mayBeHeld: () => false, volumeAffinity: () => NO_AFFINITY };
}
