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

/** The network state of a container or a host. */
export interface InterfaceState {
  /** '' for the host's own namespace. */
  readonly netns: Netns;
  readonly endpoints: readonly {
    readonly networkId: string;
    readonly network: string;
    readonly driver: NetworkDriverName;
    readonly address: string;
    readonly isIngress?: boolean;
    /** Set on dual-stack networks. */
    readonly ipv6?: string;
  }[];
  /** The container is attached only to internal networks. */
  readonly isInternal?: boolean;
  readonly overlaps?: readonly RouteOverlap[];
  /** For a host: its externally reachable addresses. */
  readonly addresses?: readonly string[];
  readonly listeners: readonly Listener[];
  /** Routes and published ports also reach a server that binds only this address. */
  readonly primaryAddress?: string | undefined;
  /** The host ports published for it. */
  readonly ports: readonly PortBinding[];
  /** Descriptions of drift: `no route to 10.0.1.0/24`. */
  readonly damage: readonly string[];
  /** The container may configure its own network, so drift is not repaired. */
  readonly isLeftAlone: boolean;
}

/** A subnet of a container that overlaps a route of its host. */
export interface RouteOverlap {
  readonly network: string;
  /** This and `route` are CIDR. */
  readonly subnet: string;
  readonly route: string;
  /** The route competes with the bridge's own for the replies to the container's egress traffic. */
  readonly divertsReplies: boolean;
}

export interface NameResolution {
  /** Empty if the name does not resolve. */
  readonly addresses: readonly string[];
  /** The responsible name server does not respond. */
  readonly isSilent: boolean;
  /** The name was resolved by the container's /etc/hosts. */
  readonly isFixed?: boolean;
  /** The name server that the container's /etc/resolv.conf has in place of the embedded resolver. */
  readonly stranger?: string;
}

/** A backend that may receive traffic sent to an address. */
export interface Candidate {
  readonly name: string;
  readonly nodeId: string;
  readonly containerId: string;
  readonly address: string;
  readonly port: number;
  /** The port inside the container, which may differ from the published port. */
  readonly targetPort: number;
  /** 0 for a task that gets no new connections. */
  readonly weight: number;
  /** The underlay addresses, if traffic to another node is unencrypted. */
  readonly wire?: NodePair;
  /** Drift in this node's kernel state on the path to the backend. */
  readonly lacks: readonly string[];
}

/** Where an address, or a port of a host, leads. */
export interface Destination {
  /** Undefined if there is no route; `failure` then has the errno name. */
  readonly nextHop?: NextHop;
  readonly failure?: string;
  /** The network that the address is on. */
  readonly network?: TracedNetwork;
  /** The namespace of the load balancer that selects a candidate. */
  readonly balancer?: Netns;
  readonly candidates: readonly Candidate[];
  /** The load balancer address to which the host forwards a published port. */
  readonly gate?: string;
  /** The address behind `gate` for a port that is published on specific addresses only. */
  readonly hostSide?: string;
  /** A container publishes the port, but only on these other host addresses; 0.0.0.0 is all of IPv4. */
  readonly elsewhere?: readonly string[];
  /** The host process that holds the port. */
  readonly program?: string;
}

export type TracedFamily = 4 | 6;

export type TracedProtocol = 'tcp' | 'udp';

/** The result of a probe. */
export interface Outcome {
  /** `silent`: no reply, which is normal for protocols that need none. */
  readonly kind: 'answered' | 'refused' | 'silent' | 'failed';
  /** The errno name, if the probe could not be sent. */
  readonly code?: string;
  /** The mark of its trace events. */
  readonly mark: number;
  /** The source address; undefined if there is no route. */
  readonly source?: string;
  /** The ping round-trip time, regardless of the port's result; undefined without a reply. */
  readonly replyMs?: number;
  /** The largest packet that got a reply, in bytes, if `Attempt.mtu` was set. */
  readonly largest?: number;
  /** As in `PathCheck`, if `Attempt.mtu` was set. */
  readonly lost?: string;
}

export interface Attempt {
  readonly address: string;
  /** 0 pings only. */
  readonly port: number;
  readonly protocol: TracedProtocol;
  /** How long to wait for a reply. */
  readonly timeoutMs: number;
  /** The expected path MTU, to be verified. */
  readonly mtu?: number;
}

/** A node's tracing queries, each independent of the others. Other nodes call the methods by name. */
export interface TracerApi {
  /** The state of a container, or of the host for ''; undefined for a container without a sandbox here. */
  station(containerId: string): InterfaceState | undefined;
  /** Resolves a name for a container, in one family. External name servers are queried only with `isForeign`. */
  lookUp(
    containerId: string,
    question: { readonly name: string; readonly family: TracedFamily; readonly isForeign: boolean },
  ): Promise<NameResolution>;
  /** Where an address leads from a container or the host. */
  destination(containerId: string, address: string, port: number): Destination;
  /** Where a port at an address of this host leads. */
  entry(
    protocol: TracedProtocol,
    at: { readonly address: string; readonly port: number },
  ): Destination;
  /** Sends probes from a namespace. */
  attempt(netns: Netns, attempts: readonly Attempt[]): Promise<readonly Outcome[]>;
  /** Traces probes from any node through the kernel for `ms`. */
  watch(namespaces: readonly Netns[], ms: number): Promise<readonly TraceEvent[]>;
  /** Resolves when the requested watches have started. */
  watching(): Promise<void>;
  /** The namespaces whose conntrack table is full. */
  shortages(namespaces: readonly Netns[]): readonly Exhaustion[];
  /** The misroutes among the given paths that exist on this node. */
  detours(paths: readonly Egress[]): readonly Misroute[];
  /** The repairs of the last minutes. */
  pastDamage(): readonly RepairedDrift[];
}
