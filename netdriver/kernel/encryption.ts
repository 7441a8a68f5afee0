/** A security association of ESP in transport mode. */
export interface EspState {
  readonly destination: string;
  readonly spi: number;
  /** What a policy knows it by. */
  readonly reqid: number;
}

/**
 * One change of IPsec in the host's namespace. Policies are for UDP to one port, from and to anywhere, and of
 * one family, default IPv4.
 */
export type IpsecOp =
  /** `key`: 16 bytes for AES-GCM and 4 of salt. */
  | ({ op: 'add-state'; key: Buffer } & EspState)
  | { op: 'del-state'; destination: string; spi: number }
  /** Lets pass only what a state with this `reqid` encrypts or has decrypted; without one, nothing. */
  | { op: 'set-policy'; direction: 'in' | 'out'; port: number; isIpv6?: boolean; reqid?: number }
  | { op: 'del-policy'; direction: 'in' | 'out'; port: number; isIpv6?: boolean }
  | ({ op: 'set-source-policy' | 'del-source-policy' } & SourcePolicy);

/**
 * For plaintext that arrives at a UDP port: admits one source address or one packet mark, and without either
 * blocks the rest. All other policies of the host take precedence.
 */
export interface SourcePolicy {
  readonly port: number;
  readonly isIpv6: boolean;
  readonly source?: string;
  readonly mark?: number;
}

/** What a WireGuard device knows. Keys are public ones in base64. */
export interface WireguardState {
  /** Its own; '' while it has none. */
  readonly key: string;
  readonly port: number;
  /** Only a peer sends from its address, and only it gets what is for that. */
  readonly peers: readonly WireguardPeer[];
}

export interface WireguardPeer {
  readonly key: string;
  readonly address: string;
  /** When both last agreed on keys to encrypt with, in milliseconds since 1970; 0 for never. */
  readonly agreedAt: number;
}

/** One change of a WireGuard device. */
export type WireguardOp =
  /** `port`: of UDP, where it hears the others. */
  | { op: 'set-identity'; privateKey: Buffer; port: number }
  /**
   * `address` is that of the peer inside as well as outside, where it listens on `port`. With `greets` and while
   * the device is up, both agree on keys at once, and not with the first packet.
   */
  | { op: 'set-peer'; key: string; address: string; port: number; greets: boolean }
  | { op: 'del-peer'; key: string };
