export type NetworkDriverName = 'overlay' | 'bridge' | 'host' | 'null';

export interface PortBinding {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly containerPort: number;
  /** 0 requests any free port; the result has the actual one. */
  readonly hostPort: number;
  /** Requests the first free port from `hostPort` to this one; absent in the result. */
  readonly hostPortEnd?: number;
  /** '' is all addresses; `::` and 0.0.0.0 are all addresses of one family. */
  readonly hostIp: string;
  /**
   * The port is published only while the host has the address. `hostIp` may then name an interface, meaning
   * all its addresses.
   */
  readonly ifPresent?: boolean;
}

/** The data path addresses of two nodes. */
export interface NodePair {
  readonly source: string;
  readonly destination: string;
}

/** A network's data plane on this node. */
export interface TracedNetwork {
  readonly id: string;
  readonly name: string;
  readonly isOverlay: boolean;
  /** The namespace of its devices. */
  readonly netns: string;
  /** The MTU that containers see. */
  readonly mtu: number;
  /** Encapsulation overhead in bytes. */
  readonly overhead: number;
  /** The UDP port between nodes. */
  readonly dataPathPort: number;
  /** Traffic to that port is encapsulated in ESP. */
  readonly isEsp: boolean;
}
