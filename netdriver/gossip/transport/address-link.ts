// The protocol by which nodes find each other after an address change: one JSON line each way.
import type { Duplex } from 'node:stream';
import { unlessAborted } from '../../../common/async/abort.ts';
import * as is from '../../../common/system/storage/shape.ts';
import { MemberSockets } from './member-sockets.ts';

export const ADDRESS_PROTOCOL = 'swarm-addresses/1';
const MESSAGE_BYTES_MAX = 1_024;

export interface AddressMessage {
  /** The sender's manager listens at this IP:port. */
  readonly manager?: string;
  /** To a daemon with the same gossip key. By it, a daemon recognizes a call to itself. */
  readonly nonce?: string;
  /** In a response: the gossip address that the responder has for the caller's node. */
  readonly knownAt?: string;
  /** In a response: another daemon runs here with the caller's identity. */
  readonly isOriginal?: boolean;
}

const SHAPE = is.object<AddressMessage>({
  manager: is.optional(is.string),
  nonce: is.optional(is.string),
  knownAt: is.optional(is.string),
  isOriginal: is.optional(is.boolean),
});

export type AddressCall = (
  peer: { readonly peerId: string; readonly addr: string },
  request: AddressMessage,
  signal: AbortSignal,
) => Promise<AddressMessage>;

/** Calls as the node with `gossipKey`, whose gossip need not be running. */
export function addressClient(gossipKey: Uint8Array): AddressCall {
  let sockets: MemberSockets | undefined;
  const dialOnly = { listen: '', admits: () => false, accept() {}, onRefused() {} };
  return async (peer, request, signal) => {
    sockets ??= new MemberSockets({ gossipKey, ...dialOnly });
    const socket = await sockets.dial(peer, ADDRESS_PROTOCOL, signal);
    socket.write(`${JSON.stringify(request)}\n`);
    return unlessAborted(readMessage(socket), signal).finally(() => socket.destroy());
  };
}

/** Answers one request. A malformed one closes the connection. */
export async function serveAddressCall(
  socket: Duplex,
  respond: (request: AddressMessage) => AddressMessage,
): Promise<void> {
  try {
    socket.end(`${JSON.stringify(respond(await readMessage(socket)))}\n`).resume();
  } catch {
    socket.destroy();
  }
}

async function readMessage(socket: Duplex): Promise<AddressMessage> {
  let text = '';
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    text += chunk.toString('latin1');
    if (text.length > MESSAGE_BYTES_MAX) throw new Error('the address message is too long');
    if (text.endsWith('\n')) break;
  }
  return SHAPE(JSON.parse(text), 'message');
}
