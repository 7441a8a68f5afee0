import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { reservationsIn } from '../../../model/specs/sidecars.ts';
import { taskBytes } from '../../../store/encoding/sizes.ts';
import { findShortage } from '../resources.ts';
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

/** What the task reserves is free on the node. Limits do not count. */
export const resourceFilter: Filter = {
  name: 'Resource',
  prepare(task) {
    const wanted = reservationsIn(task.spec);
    if (!wanted) return undefined;
    if (!wanted.nanoCpus && !wanted.memoryBytes && wanted.generic.length === 0) return undefined;
    return checkOf(({ node, reserved }) =>
      findShortage(wanted, node.description?.resources, reserved),
    );
  },
  summary: (count) => `insufficient resources on ${nodes(count)}`,
};

/** The node has fewer tasks of the service than it may have. */
export const maxReplicasFilter: Filter = {
  name: 'MaxReplicas',
  prepare(task) {
    const limit = task.spec?.placement?.maxReplicas ?? 0;
    if (limit === 0) return undefined;
    return {
      passes: (info) => info.countOf(task.serviceId) < limit,
      why: (info) => ({
        wanted: `at most ${limit} replicas per node`,
        had: `${info.countOf(task.serviceId)} replicas`,
      }),
    };
  },
  summary: () => 'max replicas per node limit exceed',
};
