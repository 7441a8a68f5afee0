// The cryptography and I/O that certificates need. The simulator replaces both.
import type { Random } from '../../../common/base/random.ts';
import type { KeyPair } from '../../../proto/gen/swarm/routes.ts';
import type { ControllerComponents } from '../../controller/controller.ts';

export interface Leaf {
  readonly pair: KeyPair;
  readonly serial: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  readonly ariId: string;
}

export interface AccountKey {
  /** The required members in lexical order, as a thumbprint needs them. */
  readonly jwk: object;
  /** ES256, in base64url. */
  sign(input: string): string;
}

export interface Pki {
  createRoot(now: number): Promise<KeyPair>;
  createLeaf(root: KeyPair, host: string, now: number): Promise<KeyPair>;
  createCsr(host: string): Promise<{ keyPem: string; csr: string }>;
  /** Throws unless the chain certifies the key for `host`. */
  readLeaf(pair: KeyPair, host: string): Leaf;
  createAccountKey(): Promise<string>;
  readAccountKey(keyPem: string): AccountKey;
}

export interface AcmeRequest {
  readonly method: 'GET' | 'HEAD' | 'POST';
  readonly url: string;
  /** A JWS. */
  readonly body?: string | undefined;
  /** Trusted in addition to the system's CAs. */
  readonly caPem: string;
}

export interface AcmeResponse {
  readonly status: number;
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface ChallengeProbe {
  readonly address: string;
  readonly port: number;
  readonly host: string;
  readonly path: string;
  readonly sendsProxyHeader: boolean;
}

export interface AcmeNetwork {
  /** Follows no redirect, and bounds the size of the response. */
  send(request: AcmeRequest, signal: AbortSignal): Promise<AcmeResponse>;
  /** Resolves with the body of an entry node's response. */
  probe(probe: ChallengeProbe, signal: AbortSignal): Promise<string>;
}

export interface IssuerComponents extends ControllerComponents {
  readonly random: Random;
  readonly pki: Pki;
}

export interface AcmeComponents extends IssuerComponents {
  readonly acmeNetwork: AcmeNetwork;
}
