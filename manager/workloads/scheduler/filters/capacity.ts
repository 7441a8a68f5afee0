import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { taskBytes } from '../../../store/encoding/sizes.ts';
import { checkOf, type Filter, nodes } from './filter.ts';

const { nodeTasks, nodeTaskBytes } = CLUSTER_LIMITS;

/** The node stays within the limits on its tasks, so that a mistyped replica count cannot flood it. */
export const capacityFilter: Filter = {
  name: 'Capacity',
  prepare(task) {
    // The attachment of a standalone container, which runs already.
    if (task.serviceId === '') return undefined;
    const bytes = taskBytes(task);
    return checkOf((info) => {
      const tasks = info.taskCount - info.countOf('');
      if (tasks >= nodeTasks.max) {
        return { wanted: `at most ${nodeTasks.max} tasks per node`, had: `${tasks} tasks` };
      }
      if (info.taskBytes + bytes <= nodeTaskBytes.max) return undefined;
      return {
        wanted: `at most ${nodeTaskBytes.max} bytes of tasks per node, ${bytes} for this one`,
        had: `${info.taskBytes} bytes`,
      };
    });
  },
  summary: (count) => `limit of tasks per node reached on ${nodes(count)}`,
};
