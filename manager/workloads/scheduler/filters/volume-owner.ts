import { checkOf, type Filter } from './filter.ts';

/** The task's stack may use the volumes that it would get on the node. */
export const volumeOwnerFilter: Filter = {
  name: 'VolumeOwner',
  prepare(task, context) {
    const { refusalOn } = context.volumeAffinity(task);
    if (!refusalOn) return undefined;
    return checkOf(({ node }) => {
      const had = refusalOn(node.id);
      return had ? { wanted: "the stack's own or shared volumes", had } : undefined;
    });
  },
  summary: (_count, [first]) => first?.had ?? '',
};
