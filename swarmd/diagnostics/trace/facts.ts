import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type {
  Candidate,
  Destination,
  Exhaustion,
  InterfaceState,
  Misroute,
  Outcome,
  RepairedDrift,
  TraceEvent,
} from '../../../netdriver/index.ts';
import type { Target } from './target.ts';

/** A network namespace on a node. */
export interface NodeNamespace {
  readonly nodeId: string;
  readonly netns: string;
}

/** The source of a trace. */
export interface Source extends NodeNamespace {
  /** `web.1 on node-1`. */
  readonly label: string;
  /** '' for a node. */
  readonly containerId: string;
  /** Set for a task. */
  readonly serviceId?: string | undefined;
  /** Set for a container. */
  readonly netState?: InterfaceState | undefined;
}

/** The path to one backend. */
export interface Leg {
  readonly candidate: Candidate;
  /** Where the probe started: the client, or the load balancer that serves it. */
  readonly from: NodeNamespace;
  readonly outcome: Outcome;
  /** Undefined if the backend's node does not respond; `failure` says why. */
  readonly netState?: InterfaceState | undefined;
  readonly failure?: string;
  /** The backend's node responds, but no longer runs the container. */
  readonly isStale?: boolean;
  /** Why that node is unreachable. */
  readonly absence?: Problem;
  /** The kernel still accepts connections for a paused container. */
  readonly isPaused?: boolean;
}

/** Everything measured on one path: the input of the verdict. */
export interface TraceFacts {
  readonly target: Target;
  readonly from: Source;
  /** How the target was resolved, one sentence per step. */
  readonly meaning: readonly string[];
  /** Why no probe could be sent. */
  readonly obstacle?: Problem | undefined;
  /** The probed address, and its route as seen from the source. */
  readonly address?: string;
  readonly destination?: Destination;
  /** The names of the nodes that were probed as entry points for an external client. */
  readonly entries?: { readonly answering: readonly string[]; readonly silent: readonly string[] };
  /** Where the port leads, if the target is a port of a node. */
  readonly entry?:
    | (Destination & {
        readonly nodeId: string;
        /** The error, if the node's daemon did not respond. */
        readonly silence?: string;
        readonly absence?: Problem;
      })
    | undefined;
  /** The likely cause if the address does not respond. */
  readonly suspicion?: Problem | undefined;
  /** The outcome of the client's own probe. */
  readonly first?: Outcome;
  readonly legs: readonly Leg[];
  /** The number of backends beyond `legs`. */
  readonly untried: number;
  /** The number of backends that get no new connections. */
  readonly draining: number;
  readonly events: readonly (TraceEvent & { readonly nodeId: string })[];
  readonly past: readonly (RepairedDrift & { readonly nodeId: string })[];
  /** Misroutes on the forward and return paths. */
  readonly misroutes: readonly (Misroute & { readonly nodeId: string })[];
  /** Namespaces whose conntrack table is full. */
  readonly exhaustions: readonly (Exhaustion & { readonly nodeId: string })[];
  readonly nodes: readonly { readonly id: string; readonly name: string }[];
}
