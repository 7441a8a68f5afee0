export type NetworkDriverName = 'overlay' | 'bridge' | 'host' | 'null';

export interface PortBinding {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly containerPort: number;
  /** 0: any free port; the answer says which. */
  readonly hostPort: number;
  /** The first free port from `hostPort` to this one, in place of `hostPort` alone; not in the answer. */
  readonly hostPortEnd?: number;
  /** '' is every address; `::` and 0.0.0.0 are every one of their family. */
  readonly hostIp: string;
  /**
   * A host without the address goes without the port, until it has it. `hostIp` may then name an interface,
   * for all of its addresses.
   */
  readonly ifPresent?: boolean;
}

/** Two nodes, by their addresses for the data path. */
export interface NodePair {
  readonly source: string;
  readonly destination: string;
}

/** A network as packets meet it on this node. */
export interface TracedNetwork {
  readonly id: string;
  readonly name: string;
  readonly isOverlay: boolean;
  /** Where its devices are. */
  readonly netns: string;
  /** Bytes of the largest packet that containers send. */
  readonly mtu: number;
  /** How many bytes more it has between the nodes. */
  readonly overhead: number;
  /** UDP, between the nodes. */
  readonly dataPathPort: number;
  /** What arrives at that port came in packets of ESP. */
  readonly isEsp: boolean;
}
