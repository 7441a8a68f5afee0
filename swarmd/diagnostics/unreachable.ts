import type { Clock } from '../../common/async/clock.ts';
import type { Misroute, Outcome } from '../../netdriver/index.ts';
import type { ClusterCall } from '../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../node-rpc/nodes.ts';
import type { Problem } from './problems.ts';
import { misrouteProblem } from './trace/misroutes.ts';
import { callTracer } from './trace/remote-tracer.ts';
import { exhaustionProblem } from './trace/repairs.ts';

const PATIENCE_MS = 1_500;
const AWAY =
  'See whether it is on, its cable, its firewall, and there ip address: DOWN, NOARP or another address explain it.';
/** Nodes that are asked whether they reach it. */
const WITNESSES = 3;

/** What a manager, and some others, see of a node that does not answer. */
export interface Unreachability {
  readonly node: Pick<ClusterNode, 'gossipPort' | 'isUp' | 'name'>;
  /** The manager. */
  readonly own: { readonly name: string; readonly ip: string };
  readonly detours: readonly Misroute[];
  /** What becomes of a connection to its port for gossip; undefined when that could not be tried. */
  readonly outcome?: Outcome | undefined;
  /** The nodes that it answers. */
  readonly answers: readonly string[];
}

/** Finds out why a node is away. */
export async function unreachabilityOf(
  components: { readonly call: ClusterCall; readonly clock: Clock },
  node: ClusterNode,
): Promise<Problem> {
  const { nodes, own } = components.call;
  const full = node.isUp && [node, own].find(({ isConntrackFull }) => isConntrackFull);
  if (full) return exhaustionProblem(full.name);
  const to = { address: node.ip, port: node.gossipPort, protocol: 'tcp' } as const;
  const reach = async (from: ClusterNode) => {
    const [outcome] = await callTracer(components, from, 'attempt', '', [
      { ...to, timeoutMs: PATIENCE_MS },
    ]);
    return outcome;
  };
  const others = nodes.filter((one) => one.isUp && one.id !== own.id && one.id !== node.id);
  const [detours, outcome, ...seen] = await Promise.all([
    callTracer(components, own, 'detours', [{ netns: '', address: node.ip }]).catch(() => []),
    reach(own).catch(() => undefined),
    ...others.slice(0, WITNESSES).map(async (one) => {
      const found = await reach(one).catch(() => undefined);
      return isThere(found) ? [one.name] : [];
    }),
  ]);
  return unreachabilityProblem({ node, own, detours, outcome, answers: seen.flat() });
}

export function unreachabilityProblem({
  answers,
  detours,
  node,
  outcome,
  own,
}: Unreachability): Problem {
  const [detour] = detours;
  const port = `${node.gossipPort}/tcp`;
  if (detour) return misrouteProblem(own.name, detour);
  // Without a port there was only a ping.
  if (outcome?.kind === 'answered' && node.gossipPort > 0) {
    const what = `Something answers at its address, on ${port}, and does not speak as ${node.name}.`;
    return {
      what,
      advice:
        'See whether swarmd there is stuck, its clock is far off (swarmctl info there), or another machine has its address.',
    };
  }
  // Its heartbeats go the other way, and pass a firewall that rejects what comes in.
  if (outcome?.kind === 'refused' && node.isUp) {
    const what = `It still counts as ready: a firewall rejects ${port}, or swarmd has ended there just now.`;
    return {
      what,
      advice: `Let ${port} pass from ${own.ip}, and see on the node: systemctl status swarmd`,
    };
  }
  if (outcome?.kind === 'refused') {
    const what = `The machine is on, and swarmd does not run there.`;
    return { what, advice: 'See why, on the node: systemctl status swarmd' };
  }
  if (isThere(outcome)) {
    const what = `It answers pings of ${own.name}, and lets no connection to ${port} in.`;
    return { what, advice: `Let ${port} pass from ${own.ip}: see the firewall of ${node.name}.` };
  }
  if (answers.length > 0) {
    const what = `It answers ${answers.join(', ')}, and not ${own.name}.`;
    const advice = `See on ${node.name}: ip route get ${own.ip}, and which firewalls are between the two.`;
    return { what, advice };
  }
  const what = 'No other node gets an answer from it either.';
  return { what, advice: AWAY };
}

function isThere(outcome: Outcome | undefined): boolean {
  return outcome !== undefined && (outcome.kind === 'answered' || outcome.replyMs !== undefined);
}
