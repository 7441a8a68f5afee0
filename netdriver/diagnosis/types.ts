import type { NetworkDriverName, NodePair, PortBinding, TracedNetwork } from '../base/types.ts';
import type { Listener, Netns, NextHop, TraceEvent } from '../kernel/types.ts';
import type { RepairedDrift } from '../reconcile/repair-log.ts';
import type { Exhaustion } from './exhaustion.ts';
import type { Egress, Misroute } from './misroutes.ts';

export type { TracedNetwork } from '../base/types.ts';
export type { Listener, Netns, NextHop, TraceEvent } from '../kernel/types.ts';
export type { RepairedDrift } from '../reconcile/repair-log.ts';
export type { Exhaustion } from './exhaustion.ts';
export type { Egress, Misroute } from './misroutes.ts';

/** What a container, or a host, has of the network. */
export interface InterfaceState {
  /** '' for the host's own namespace. */
  readonly netns: Netns;
  readonly endpoints: readonly {
    readonly networkId: string;
    readonly network: string;
    readonly driver: NetworkDriverName;
    readonly address: string;
    /** Where the network has both families. */
    readonly ipv6?: string;
  }[];
  /** Of a host, where others may reach it. */
  readonly addresses?: readonly string[];
  readonly listeners: readonly Listener[];
  /** Of the host, that lead to it. */
  readonly ports: readonly PortBinding[];
  /** What is not as it was made: `no route to 10.0.1.0/24`. */
  readonly damage: readonly string[];
  /** It may configure its network, so that nobody puts that right. */
  readonly isLeftAlone: boolean;
}

export interface NameResolution {
  /** None for a name that means nothing. */
  readonly addresses: readonly string[];
  /** Who should know does not answer. */
  readonly isSilent: boolean;
  /** By the container's /etc/hosts. */
  readonly isFixed?: boolean;
  /** Who is asked instead of the swarm, by the container's /etc/resolv.conf. */
  readonly stranger?: string;
}

/** Who may get what is sent to an address. */
export interface Candidate {
  readonly name: string;
  readonly nodeId: string;
  readonly containerId: string;
  readonly address: string;
  readonly port: number;
  /** Of the port, inside the container: that of the mesh leads to another one. */
  readonly targetPort: number;
  /** 0 for a task that gets no new connections. */
  readonly weight: number;
  /** The addresses between which packets to another node go in clear, where they do. */
  readonly wire?: NodePair;
  /** What this node's kernel lacks on the way to it. */
  readonly lacks: readonly string[];
}

/** Where an address, or a port of a host, leads. */
export interface Destination {
  /** Undefined where there is no way; `failure` has the kernel's word for it then. */
  readonly nextHop?: NextHop;
  readonly failure?: string;
  /** The network that the address is on. */
  readonly network?: TracedNetwork;
  /** The namespace of the balancer that chooses among the candidates. */
  readonly balancer?: Netns;
  readonly candidates: readonly Candidate[];
  /** The address of the balancer to which the host leads a published port. */
  readonly gate?: string;
  /** Where behind that it leads one that is published on some addresses alone. */
  readonly hostSide?: string;
  /** A container has the port, but only at these other addresses of the host; 0.0.0.0 is all of IPv4. */
  readonly elsewhere?: readonly string[];
  /** A program of the host that has the port. */
  readonly program?: string;
}

export type TracedFamily = 4 | 6;

export type TracedProtocol = 'tcp' | 'udp';

/** What became of a real packet. */
export interface Outcome {
  /** `silent`: nothing came back, which is no bad sign where a protocol needs no answer. */
  readonly kind: 'answered' | 'refused' | 'silent' | 'failed';
  /** Why it could not be sent, as an errno's name. */
  readonly code?: string;
  /** Of its sightings. */
  readonly mark: number;
  /** The address that it was sent from; undefined where there is no way. */
  readonly source?: string;
  /** Milliseconds until the answer to a ping, whatever the port does; undefined without one. */
  readonly replyMs?: number;
  /** Bytes of the largest packet that came back, where that was asked for. */
  readonly largest?: number;
  /** As in `Way`, where `largest` was asked for. */
  readonly lost?: string;
}

export interface Attempt {
  readonly address: string;
  /** 0 pings only. */
  readonly port: number;
  readonly protocol: TracedProtocol;
  /** How long an answer is waited for. */
  readonly timeoutMs: number;
  /** Bytes of the largest packet that should pass, to see whether it does. */
  readonly mtu?: number;
}

/** What a node is asked about packets. Each question has an answer of its own. */
export interface TracerApi {
  /** Of the host without a container; undefined for one that has no place in the network here. */
  station(containerId: string): InterfaceState | undefined;
  /**
   * The addresses of one family that a name means for a container. Others' name servers are asked only
   * with `isForeign`.
   */
  lookUp(
    containerId: string,
    question: { readonly name: string; readonly family: TracedFamily; readonly isForeign: boolean },
  ): Promise<NameResolution>;
  /** What an address means for a container or the host. */
  destination(containerId: string, address: string, port: number): Destination;
  /** Where a port at an address of this host leads. */
  entry(
    protocol: TracedProtocol,
    at: { readonly address: string; readonly port: number },
  ): Destination;
  /** Sends real packets from a namespace. */
  attempt(netns: Netns, attempts: readonly Attempt[]): Promise<readonly Outcome[]>;
  /** Looks for `ms` what the kernel does with packets of `attempt`, of whichever node. */
  watch(namespaces: readonly Netns[], ms: number): Promise<readonly TraceEvent[]>;
  /** Waits until the watches that were asked for have begun. */
  watching(): Promise<void>;
  /** Which of the namespaces cannot keep more connections. */
  shortages(namespaces: readonly Netns[]): readonly Exhaustion[];
  /** What leads packets astray, of the ways that exist here. */
  detours(ways: readonly Egress[]): readonly Misroute[];
  /** Of the last minutes. */
  pastDamage(): readonly RepairedDrift[];
}
