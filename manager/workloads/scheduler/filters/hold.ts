import { checkOf, type Filter, nodes } from './filter.ts';

/** No volume of the task is held for a move, a backup or a restore. */
export const holdFilter: Filter = {
  name: 'VolumeHold',
  prepare(task, context) {
    if (!context.mayBeHeld(task)) return undefined;
    return checkOf(({ node }) => {
      const hold = context.holdAgainst(task, node.id);
      return hold && { wanted: `volume ${hold.volume}`, had: `held for ${hold.reason}` };
    });
  },
  summary: (count) => `waiting for a volume move, backup or restore on ${nodes(count)}`,
};
