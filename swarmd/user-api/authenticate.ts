import type { IncomingMessage, ServerResponse } from 'node:http';
import type { TLSSocket } from 'node:tls';
import type { AuditRecorder } from '../../common/api/access/audit.ts';
import { httpErrorOf } from '../api/http/errors.ts';
import type { RequestListener } from '../api/index.ts';
import { setLogin, type UserAuthenticator } from '../api/users/authenticator.ts';
import {
  certificateProof,
  type Login,
  type Proof,
  tokenProof,
  unauthenticated,
} from '../api/users/login.ts';
import type { AnonymousConnections } from './anonymous-connections.ts';

export interface AuthenticationComponents {
  readonly users: UserAuthenticator;
  readonly anonymous: AnonymousConnections;
  /** Runs first, because authentication needs a leader too, and its failure permits no failover of a write. */
  readonly checkPrecondition?: (request: IncomingMessage) => Promise<void>;
  readonly audit?: AuditRecorder | undefined;
}

/** `route` for users only. A request's connection is closed when its user loses a right. */
export function requireUser(
  components: AuthenticationComponents,
  route: RequestListener,
): RequestListener {
  const { users, anonymous, audit } = components;
  return async (request, response) => {
    const { socket } = request;
    const { authorization } = request.headers;
    const from = socket.remoteAddress;
    // The cluster API forwards headers to other nodes, which must not learn tokens.
    delete request.headers.authorization;
    let login: Login;
    try {
      await components.checkPrecondition?.(request);
      login = await authenticate(components, request, authorization);
    } catch (error) {
      const { status, ...body } = httpErrorOf(error);
      audit?.record({
        User: '',
        Via: authorization === undefined ? 'certificate' : 'token',
        From: from,
        Action: 'user.authenticate',
        Outcome: status === 401 ? 'refused' : 'failed',
        Error: body.code,
      });
      const challenge = status === 401 ? { 'www-authenticate': 'Bearer' } : {};
      const headers = { 'content-type': 'application/json', connection: 'close', ...challenge };
      response.writeHead(status, headers).end(JSON.stringify(body));
      return;
    }
    if (socket.destroyed) return;
    anonymous.authenticated(socket);
    setLogin(request, login);
    onceEnded(
      request,
      response,
      users.watch(login, () => socket.destroy()),
    );
    route(request, response);
  };
}

async function authenticate(
  { users, anonymous }: AuthenticationComponents,
  { socket }: IncomingMessage,
  authorization: string | undefined,
): Promise<Login> {
  const proof = proofOf(socket as TLSSocket, authorization);
  // An unknown credential may be newer than this manager's store; asking the leader is rate-limited.
  const leave = users.peek(proof) ? undefined : anonymous.enter(socket);
  try {
    return await users.refresh(proof);
  } finally {
    leave?.();
  }
}

/** A token takes precedence over a certificate. TLS has verified that the client has the latter's key. */
function proofOf(socket: TLSSocket, authorization: string | undefined): Proof {
  if (authorization !== undefined)
    return tokenProof(/^Bearer +(.*)$/i.exec(authorization)?.[1] ?? '');
  const certificate = socket.getPeerX509Certificate();
  if (!certificate)
    throw unauthenticated("this port requires a user's client certificate or token");
  return certificateProof(/^CN=(.*)$/m.exec(certificate.subject ?? '')?.[1] ?? '', certificate.raw);
}

/** The response of an upgraded connection never closes; its socket does. */
function onceEnded({ socket }: IncomingMessage, response: ServerResponse, done: () => void): void {
  socket.once('close', done);
  response.once('close', () => {
    socket.off('close', done);
    done();
  });
}
