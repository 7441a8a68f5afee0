import type { Info } from '../../common/api/docker/objects.ts';
import type { Context } from './context.ts';
import { escapeLine } from './text-output.ts';

/**
 * Says that a table has one node's objects, which a remote user takes for the cluster's. It goes to
 * stderr, because scripts take the rows for that node's.
 */
export async function noteOneNode({ api, err }: Context, command: string): Promise<void> {
  if ((await api.ofCluster(false)).host === api.host) return;
  const { Name, Swarm } = await api.get<Info>('/info');
  if (Swarm.LocalNodeState !== 'active' || Swarm.Nodes === 1) return;
  const where = Swarm.ControlAvailable ? `For all ${Swarm.Nodes} nodes` : 'For all, on a manager';
  err.write(`\n${escapeLine(`This is only node ${Name}. ${where}: swarmctl ${command}`)}\n`);
}
