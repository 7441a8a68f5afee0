import type { Volume } from '../../proto/gen/swarm/objects.ts';
import { hasFreeAddress } from '../allocator/addresses.ts';
import { holdAgainst, mountsData } from '../model/volumes/holds.ts';
import type { ReadTx } from '../store/types.ts';
import type { FilterContext } from './filters/filter.ts';
import { NO_AFFINITY, volumeAffinity } from './volume-affinity.ts';

const GROUP_PREFIX = 'group:';

/** What filters ask of the store, each question answered once. */
export function filterContext(view: <T>(read: (tx: ReadTx) => T) => T): FilterContext {
  const free = new Map<string, boolean>();
  return {
    volumes: (source) => view((tx) => findVolumes(tx, source)),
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

function findVolumes(tx: ReadTx, source: string): readonly Volume[] {
  if (source.startsWith(GROUP_PREFIX)) {
    const group = source.slice(GROUP_PREFIX.length);
    return [...tx.all('volume')].filter(({ spec }) => spec?.group === group);
  }
  const volume = tx.get('volume', source);
  return volume ? [volume] : tx.find('volume', { name: source });
}
