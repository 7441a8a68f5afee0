import { containersIn } from '../../common/task-containers.ts';
import { tasksMounting } from '../../manager/index.ts';
import { type LeaderNodes, leaderNodeAccess } from './leader-nodes.ts';
import { NodeVolumeCopier } from './volume-copier.ts';

export function leaderVolumeCopier(nodes: LeaderNodes): NodeVolumeCopier {
  return new NodeVolumeCopier({
    ...leaderNodeAccess(nodes),
    imagesOf({ fromNodeId: nodeId, volume }) {
      const tasks = nodes.manager()?.readLocal((tx) => tasksMounting(tx, { nodeId, volume })) ?? [];
      return tasks.flatMap(({ spec }) => containersIn(spec).map(({ image }) => image));
    },
  });
}
