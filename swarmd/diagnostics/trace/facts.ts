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
import type { Problem } from '../problems.ts';
import type { Target } from './target.ts';

/** A namespace of a node. */
export interface NodeNamespace {
  readonly nodeId: string;
  readonly netns: string;
}

/** Where packets begin. */
export interface Source extends NodeNamespace {
  /** `web.1 on node-1`. */
  readonly label: string;
  /** '' for a node. */
  readonly containerId: string;
  /** Of a container. */
  readonly station?: InterfaceState | undefined;
}

/** The way to one of those who may get the packets. */
export interface Leg {
  readonly candidate: Candidate;
  /** Where it was tried from: the client itself, or the balancer that chose for it. */
  readonly from: NodeNamespace;
  readonly outcome: Outcome;
  /** Undefined while its node does not answer; `failure` says why. */
  readonly station?: InterfaceState | undefined;
  readonly failure?: string;
  /** What others see of that node. */
  readonly absence?: Problem;
  /** The kernel takes connections for it all the same. */
  readonly isPaused?: boolean;
}

/** All that is known about one way, before anybody judges it. */
export interface TraceFacts {
  readonly target: Target;
  readonly from: Source;
  /** What the target means, in sentences. */
  readonly meaning: readonly string[];
  /** Why nothing can be sent at all. */
  readonly obstacle?: Problem | undefined;
  /** The address that is asked, and where it leads as the source sees it. */
  readonly address?: string;
  readonly destination?: Destination;
  /** The nodes that a client outside could ask as well, by name. */
  readonly entries?: { readonly answering: readonly string[]; readonly silent: readonly string[] };
  /** Where the port of a node leads, when that is what is asked. */
  readonly entry?:
    | (Destination & {
        readonly nodeId: string;
        /** Why it does not say. */
        readonly silence?: string;
        readonly absence?: Problem;
      })
    | undefined;
  /** What it is if nobody answers at the address. */
  readonly suspicion?: Problem | undefined;
  /** What a client meets. */
  readonly first?: Outcome;
  readonly legs: readonly Leg[];
  /** Of those who may get packets, beyond `legs`. */
  readonly untried: number;
  /** Those that get no new connections. */
  readonly resting: number;
  readonly sightings: readonly (TraceEvent & { readonly nodeId: string })[];
  readonly past: readonly (RepairedDrift & { readonly nodeId: string })[];
  /** Of the ways that the packets and their answers take. */
  readonly detours: readonly (Misroute & { readonly nodeId: string })[];
  /** Where no more connections can be kept. */
  readonly shortages: readonly (Exhaustion & { readonly nodeId: string })[];
  readonly nodes: readonly { readonly id: string; readonly name: string }[];
}

/** One line of the answer. */
export interface Hop {
  readonly at: string;
  readonly what: string;
  /** Undefined where nothing was to be seen. */
  readonly isOk: boolean | undefined;
}

export interface TraceVerdict {
  readonly from: string;
  readonly to: string;
  /** `partly`: some tasks are not reached, or large packets are lost. */
  readonly reached: 'yes' | 'partly' | 'no';
  readonly hops: readonly Hop[];
  readonly causes: readonly Problem[];
  /** What was wrong a moment ago, and is not any more. */
  readonly notes: readonly string[];
}
