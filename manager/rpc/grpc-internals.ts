// The private members of grpc-js that have no public equivalent. See docs/dependencies.md.
import type { Http2SecureServer } from 'node:http2';
import type {
  ChannelCredentials,
  Server,
  ServerCredentials,
  ServerInterceptingCallInterface,
} from '@grpc/grpc-js';
import { SwarmError } from '../../common/base/errors.ts';

export function withHandshakeTimeout(
  credentials: ServerCredentials,
  ms: number,
): ServerCredentials {
  const options = credentials._getConstructorOptions.bind(credentials);
  credentials._getConstructorOptions = () => ({ ...options(), handshakeTimeout: ms });
  return credentials;
}

/**
 * Makes every connection ask for `name` in its TLS hello. The host of the address, which grpc-js
 * would take, may be an IP, and Node warns about those; and it is not how nodes are known.
 */
export function withServerName<C extends ChannelCredentials>(credentials: C, name: string): C {
  const connector = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (target, options, call) =>
    connector(target, { ...options, 'grpc.ssl_target_name_override': name }, call);
  return credentials;
}

/** The HTTP/2 session of a call. Only the first interceptor's call has one. */
export function sessionOf(call: ServerInterceptingCallInterface): object | undefined {
  return (call as { stream?: { session?: object } }).stream?.session;
}

/** The HTTP/2 servers of a bound gRPC server. */
export function listenersOf(server: Server): readonly Http2SecureServer[] {
  const { http2Servers } = server as unknown as { http2Servers?: unknown };
  if (http2Servers instanceof Map && http2Servers.size > 0) return [...http2Servers.keys()];
  throw new SwarmError('SWM_INTERNAL', 'this version of grpc-js does not expose its connections');
}
