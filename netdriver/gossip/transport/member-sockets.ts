import { createPublicKey, type KeyObject, sign } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server,
  type TLSSocket,
} from 'node:tls';
import { unlessAborted } from '../../../common/async/abort.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { parseIpPort } from '../../../common/net/ip-port.ts';
import { listenError } from '../../../common/net/listen-error.ts';
import { privateKeyOf } from '../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../common/system/crypto/gossip-identity.ts';
import { ALWAYS_VALID, BIT_STRING, der, SEQUENCE, VERSION_3 } from '../../base/der.ts';

/** id-Ed25519 (RFC 8410, section 3). */
const ALGORITHM = Buffer.from('300506032b6570', 'hex');
const SERIAL = Buffer.from('020101', 'hex');
const NO_NAME = der(SEQUENCE);

/** What a connection is for. It is agreed on by ALPN, within the handshake of TLS. */
export type Purpose = 'swarm-requests/1' | 'swarm-pubsub/1' | LinkProtocol;
/** The API of a node's engine, for managers; images and addresses, for every member. */
export type LinkProtocol = (typeof LINK_PROTOCOLS)[number];
const LINK_PROTOCOLS = ['swarm-engine/1', 'swarm-images/1', 'swarm-addresses/1'] as const;
const PURPOSES: readonly Purpose[] = ['swarm-requests/1', 'swarm-pubsub/1', ...LINK_PROTOCOLS];

export function isLinkProtocol(purpose: Purpose): purpose is LinkProtocol {
  return LINK_PROTOCOLS.some((each) => each === purpose);
}

const HANDSHAKE_TIMEOUT_MS = 5_000;
/** With TLS 1.3 the client is done before the server has seen who it is: this says that it may stay. */
const WELCOME = Buffer.of(1);

export interface MemberSocketsInit {
  /** The seed of this node's Ed25519 key. */
  readonly gossipKey: Uint8Array;
  /** IP:port */
  readonly listen: string;
  /** Whether the node may have such a connection. */
  admits(peerId: string, purpose: Purpose): boolean;
  accept(peerId: string, purpose: Purpose, socket: TLSSocket): void;
  /** A connection from this IP address was rejected. No peer id means that the handshake failed. */
  onRefused(address: string, peerId: string | undefined): void;
}

/**
 * Connections between members of the swarm, over TLS 1.3. Each side proves the gossip key that its peer
 * id is made of; no authority has a say, and a stranger is sent away after the handshake.
 */
export class MemberSockets {
  readonly #init: MemberSocketsInit;
  readonly #context: SecureContext;
  readonly #server: Server;
  readonly #open = new Set<Socket>();

  constructor(init: MemberSocketsInit) {
    this.#init = init;
    const key = privateKeyOf(init.gossipKey);
    const identity = {
      key: key.export({ format: 'pem', type: 'pkcs8' }),
      cert: selfSigned(key),
      minVersion: 'TLSv1.3',
    } as const;
    this.#context = createSecureContext(identity);
    const asked = { requestCert: true, rejectUnauthorized: false, ALPNProtocols: [...PURPOSES] };
    const options = { handshakeTimeout: HANDSHAKE_TIMEOUT_MS, noDelay: true };
    this.#server = createServer({ ...identity, ...asked, ...options });
    // One that could not be accepted is dialled again.
    this.#server.on('error', () => undefined);
    // Node reports who has not shaken hands in time, and leaves the connection open.
    this.#server.on('tlsClientError', (error, socket) => {
      // The others may be members whose connection broke.
      if (isForeign(error)) this.#refused(socket, undefined);
      socket.destroy();
    });
    this.#server.on('connection', (socket: Socket) => this.#track(socket));
    this.#server.on('secureConnection', (socket) => this.#admit(socket));
  }

  /** Throws SWM_FAILED_PRECONDITION when the port is taken. */
  async listen(): Promise<void> {
    const { listen } = this.#init;
    try {
      const { ip: host, port } = ipPortOf(listen);
      this.#server.listen({ host, port });
      await once(this.#server, 'listening');
    } catch (error) {
      const suspect = 'is Docker in swarm mode on this machine?';
      throw listenError(listen, error, { component: 'gossip', option: '--listen-addr', suspect });
    }
  }

  /** Rejects when it is not there, is another node, or does not know this one. */
  async dial(
    peer: { readonly peerId: string; readonly addr: string },
    purpose: Purpose,
    signal: AbortSignal,
  ): Promise<TLSSocket> {
    const { ip: host, port } = ipPortOf(peer.addr);
    const socket = connect({
      ...{ host, port, noDelay: true, secureContext: this.#context },
      ...{ rejectUnauthorized: false, ALPNProtocols: [purpose] },
    });
    this.#track(socket);
    try {
      await once(socket, 'secureConnect', { signal });
      if (provenPeerId(socket) !== peer.peerId)
        throw new Error(`a different node is listening at ${peer.addr}`);
      await unlessAborted(untilReadable(socket), signal);
      if (socket.read(WELCOME.length) === null)
        throw new Error('the peer rejected this type of connection');
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  async close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server, 'close');
    this.#server.close();
    for (const socket of this.#open) socket.destroy();
    await closed;
  }

  #admit(socket: TLSSocket): void {
    this.#track(socket);
    const peerId = provenPeerId(socket);
    const purpose = PURPOSES.find((each) => each === socket.alpnProtocol);
    if (peerId === undefined || !purpose || !this.#init.admits(peerId, purpose)) {
      this.#refused(socket, peerId);
      socket.destroy();
      return;
    }
    socket.write(WELCOME);
    this.#init.accept(peerId, purpose, socket);
  }

  #refused({ remoteAddress }: TLSSocket, peerId: string | undefined): void {
    // None when it has gone meanwhile.
    if (remoteAddress) this.#init.onRefused(remoteAddress, peerId);
  }

  #track(socket: Socket): void {
    this.#open.add(socket);
    socket.once('close', () => this.#open.delete(socket));
    // Whoever has the socket learns from `close` that it ended; why, makes no difference.
    socket.on('error', () => undefined);
  }
}

const isForeign = (error: Error): boolean => errorCode(error).startsWith('ERR_SSL_');

/** TLS has checked that the other side has the private key of its certificate. */
function provenPeerId(socket: TLSSocket): string | undefined {
  try {
    const key = socket.getPeerX509Certificate()?.publicKey;
    return key?.asymmetricKeyType === 'ed25519' ? peerIdOf(key) : undefined;
  } catch {
    return undefined; // A kind of key that Node does not know.
  }
}

/** Resolves when something came, or nothing will. */
function untilReadable(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    for (const event of ['readable', 'end', 'close']) socket.once(event, () => resolve());
  });
}

function ipPortOf(addr: string): { ip: string; port: number } {
  const parsed = parseIpPort(addr);
  if (!parsed) throw new Error(`"${addr}" is not an IP address with a port`);
  return parsed;
}

/**
 * A certificate (PEM) that an Ed25519 key gives itself: TLS needs one to prove the key. It says nothing
 * else, and nobody looks at more of it than at the key.
 */
export function selfSigned(key: KeyObject): string {
  const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' });
  const names = [NO_NAME, ALWAYS_VALID, NO_NAME];
  const content = der(SEQUENCE, VERSION_3, SERIAL, ALGORITHM, ...names, publicKey);
  const signature = der(BIT_STRING, Buffer.of(0), sign(null, content, key));
  const text = der(SEQUENCE, content, ALGORITHM, signature).toString('base64');
  const lines = text.match(/.{1,64}/g) ?? [];
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n');
}
