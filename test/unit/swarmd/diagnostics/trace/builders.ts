import type {
  Candidate,
  Destination,
  InterfaceState,
  Outcome,
} from '../../../../../netdriver/index.ts';
import type { Leg, TraceFacts } from '../../../../../swarmd/diagnostics/trace/facts.ts';

type NodeEvent = TraceFacts['events'][number];

export const [A, B] = ['node-a', 'node-b'];
const WIRE = { source: '192.0.2.1', destination: '192.0.2.2' };
const HEALTHY = { ports: [], damage: [], isLeftAlone: false };

export function netState(
  netns: string,
  ports: readonly number[],
  more: Partial<InterfaceState> = {},
): InterfaceState {
  const listeners = ports.map((port) => ({ protocol: 'tcp', address: '0.0.0.0', port }) as const);
  return { netns, endpoints: [], listeners, ...HEALTHY, ...more };
}

export function outcome(kind: Outcome['kind'], mark: number, more: Partial<Outcome> = {}): Outcome {
  return { kind, mark, ...(kind === 'answered' ? { replyMs: 1, largest: 1450 } : {}), ...more };
}

const app = {
  ...{ id: 'n', name: 'app', isOverlay: true, netns: '1-n', mtu: 1450, overhead: 50 },
  ...{ dataPathPort: 4789, isEsp: false },
};

/** `web.N` on the other node, as seen from a client on the first. */
export function leg(slot: number, result: Outcome, more: Partial<Leg> = {}): Leg {
  const candidate: Candidate = {
    ...{ name: `web.${slot}`, nodeId: B, containerId: `c${slot}`, address: `10.0.1.${slot}` },
    ...{ port: 80, targetPort: 80, weight: 1, lacks: [], wire: WIRE },
  };
  const from = { nodeId: A, netns: 'client' };
  return { candidate, from, outcome: result, netState: netState(`web${slot}`, [80]), ...more };
}

export function facts(more: Partial<TraceFacts> = {}): TraceFacts {
  const nextHop = { dev: 'eth0', via: undefined, source: '10.0.1.9' };
  const destination: Destination = { nextHop, network: app, balancer: 'lb_n', candidates: [] };
  return {
    target: { name: 'web', port: 80, protocol: 'tcp', family: 4 },
    from: {
      nodeId: A,
      netns: 'client',
      containerId: 'c',
      label: 'client on a',
      netState: netState('client', []),
    },
    ...{ meaning: ['web resolves to 10.0.1.100'], address: '10.0.1.100', destination },
    ...{ first: outcome('answered', 1), legs: [leg(1, outcome('answered', 2))] },
    ...{ untried: 0, draining: 0, events: [], past: [], misroutes: [], exhaustions: [] },
    nodes: [
      { id: A, name: 'a' },
      { id: B, name: 'b' },
    ],
    ...more,
  };
}

/** A trace event for `mark`; without a mark, for an underlay packet. */
export function seen(
  nodeId: string,
  netns: string,
  at: NodeEvent['at'],
  mark?: number,
  more: Partial<NodeEvent> = {},
): NodeEvent {
  const ends = mark === undefined ? WIRE : { source: '10.0.1.9', destination: '10.0.1.1' };
  return { nodeId, netns, at, mark, isReply: false, ...ends, ...more };
}
