import { plural, shellWord } from '../../../common/base/text.ts';
import { releaseName, runningReleaseOf } from '../../../common/cluster/feature-level.ts';
import { ROUTES_FEATURE_LEVEL, type Route, routeName } from '../../../common/edge/routes/route.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { isDown } from '../nodes/nodes.ts';
import { entryNodes, routeConfigOf } from './config.ts';
import { failing, type RouteFault } from './fault.ts';

export interface EntryStatus {
  readonly nodes: readonly Node[];
  /** The entry nodes that are not down and report no error. */
  readonly serving: readonly Node[];
  /** The serving nodes that refuse single routes. */
  readonly refusing: readonly Node[];
  readonly fault: RouteFault | undefined;
}

/**
 * One entry node that is up and cannot serve fails all routes, because clients may reach any of them.
 * A node that is down does not: it has a finding and an alert of its own.
 */
export function entryStatus(tx: ReadTx): EntryStatus {
  const nodes = entryNodes(tx);
  const serving = nodes.filter((node) => !isDown(node) && !entryError(node));
  const refusing = serving.filter((node) => node.refusedRoutes);
  const [broken, ...others] = nodes.filter(entryError);
  if (!broken)
    return {
      nodes,
      serving,
      refusing,
      fault: serving.length > 0 ? undefined : noEntryNode(tx, nodes),
    };
  const more = others.length > 0 ? ` (and ${plural(others.length, 'other')})` : '';
  const problem = `entry node ${nodeName(tx, broken.id)}${more} cannot serve routes: ${entryError(broken)}`;
  return {
    nodes,
    serving,
    refusing,
    fault: failing(problem, serving.length > 0 ? exclusionAdvice(broken) : ''),
  };
}

export function refusalFault(
  tx: ReadTx,
  { refusing }: EntryStatus,
  route: Route,
): RouteFault | undefined {
  const wanted = routeName(route);
  for (const { id, refusedRoutes } of refusing) {
    const refusal = refusedRoutes?.routes.find(({ name }) => name === wanted);
    if (!refusal) continue;
    return failing(
      `entry node ${nodeName(tx, id)}: ${refusal.error}`,
      "Change the route's options or secret, or upgrade HAProxy.",
    );
  }
  return undefined;
}

/** Why an entry node cannot serve, with the remedy. A proxy keeps running while its agent reconnects. */
export function entryError(node: Node): string | undefined {
  if (node.status?.state === NodeState.DOWN) return undefined;
  const release = runningReleaseOf(node);
  if (!release || release.level >= ROUTES_FEATURE_LEVEL) return node.proxyError;
  return `swarmd ${releaseName(release)} does not support routes; upgrade it`;
}

export function exclusionAdvice({ id }: Node): string {
  return `If no client should reach that node, exclude it: "swarmctl route config --constraint-add 'node.id!=${id}'".`;
}

function noEntryNode(tx: ReadTx, nodes: readonly Node[]): RouteFault {
  const constraints = routeConfigOf(tx).spec?.constraints ?? [];
  const all = constraints.map(shellWord).join(' --constraint-rm ');
  const useAll = all && `, or use all nodes: "swarmctl route config --constraint-rm ${all}"`;
  return nodes.length > 0
    ? failing('all entry nodes are down', `Start an entry node${useAll}.`)
    : failing(
        `no node satisfies the constraints of entry nodes (${constraints.join(', ')})`,
        `Make a node match${useAll}.`,
      );
}
