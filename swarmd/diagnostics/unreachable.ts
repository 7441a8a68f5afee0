import type { Problem } from '../../common/api/health/diagnostics.ts';
import type { Clock } from '../../common/async/clock.ts';
import type { Misroute, Outcome } from '../../netdriver/index.ts';
import type { ClusterCall } from '../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../node-rpc/nodes.ts';
import { misrouteProblem } from './trace/misroutes.ts';
import { callTracer } from './trace/remote-tracer.ts';
import { exhaustionProblem } from './trace/repairs.ts';

const PROBE_TIMEOUT_MS = 1_500;
const UNREACHABLE_ADVICE =
  'Check its power, cabling and firewall. Run ip address on it, and look for DOWN, NOARP or a changed address.';
/** How many other nodes also probe it. */
const PROBERS_MAX = 3;

/** What a manager and some other nodes observe of an unresponsive node. */
export interface Unreachability {
  readonly node: Pick<ClusterNode, 'gossipPort' | 'isUp' | 'name'>;
  /** The manager. */
  readonly own: { readonly name: string; readonly ip: string };
  readonly misroutes: readonly Misroute[];
  /** The outcome of connecting to its gossip port; undefined if that could not be tried. */
  readonly outcome?: Outcome | undefined;
  /** The nodes that can reach it. */
  readonly answers: readonly string[];
}

/** Diagnoses why a node is unreachable. */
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
      { ...to, timeoutMs: PROBE_TIMEOUT_MS },
    ]);
    return outcome;
  };
  const others = nodes.filter((one) => one.isUp && one.id !== own.id && one.id !== node.id);
  const [misroutes, outcome, ...seen] = await Promise.all([
    callTracer(components, own, 'detours', [{ netns: '', address: node.ip }]).catch(() => []),
    reach(own).catch(() => undefined),
    ...others.slice(0, PROBERS_MAX).map(async (one) => {
      const found = await reach(one).catch(() => undefined);
      return isReachable(found) ? [one.name] : [];
    }),
  ]);
  return unreachabilityProblem({ node, own, misroutes, outcome, answers: seen.flat() });
}

export function unreachabilityProblem({
  answers,
  misroutes,
  node,
  outcome,
  own,
}: Unreachability): Problem {
  const [misroute] = misroutes;
  const port = `${node.gossipPort}/tcp`;
  if (misroute) return misrouteProblem(own.name, misroute);
  // Without a port, the probe was only a ping.
  if (outcome?.kind === 'answered' && node.gossipPort > 0) {
    const what = `Its address accepts connections on ${port}, but the peer does not identify as ${node.name}.`;
    return {
      what,
      advice:
        'Check whether its swarmd is hung, its clock is far off (run swarmctl info on it), or another machine has its address.',
    };
  }
  // Heartbeats are outbound, so they pass a firewall that rejects inbound connections.
  if (outcome?.kind === 'refused' && node.isUp) {
    const what = `It is still marked ready: either a firewall rejects ${port}, or its swarmd has just exited.`;
    return {
      what,
      advice: `Allow ${port} from ${own.ip}, and run on the node: systemctl status swarmd`,
    };
  }
  if (outcome?.kind === 'refused') {
    const what = 'The host is up, but swarmd is not running on it.';
    return { what, advice: 'Run on the node: systemctl status swarmd' };
  }
  if (isReachable(outcome)) {
    const what = `It replies to pings from ${own.name}, but does not accept connections on ${port}.`;
    return { what, advice: `Allow ${port} from ${own.ip} in the firewall of ${node.name}.` };
  }
  if (answers.length > 0) {
    const what = `It is reachable from ${answers.join(', ')}, but not from ${own.name}.`;
    const advice = `Run ip route get ${own.ip} on ${node.name}, and check the firewalls between the two nodes.`;
    return { what, advice };
  }
  const what = 'No other node can reach it either.';
  return { what, advice: UNREACHABLE_ADVICE };
}

function isReachable(outcome: Outcome | undefined): boolean {
  return outcome !== undefined && (outcome.kind === 'answered' || outcome.replyMs !== undefined);
}
