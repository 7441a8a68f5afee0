import type { IncomingMessage } from 'node:http';
import type { AuditRecorder } from '../../common/api/access/audit.ts';
import type { NewSession, SessionInfo } from '../../common/api/dashboard.ts';
import { readAtMost } from '../../common/async/read-at-most.ts';
import { invalid, SwarmError } from '../../common/base/errors.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import type { UserAuthenticator } from '../api/users/authenticator.ts';
import type { AnonymousConnections } from '../user-api/anonymous-connections.ts';
import { credentialOf, type Grant, unlessRefused } from './grants.ts';
import type { Session, Sessions } from './sessions.ts';

export interface LoginComponents {
  readonly sessions: Sessions;
  readonly audit: AuditRecorder;
  readonly anonymous: AnonymousConnections;
  readonly users: UserAuthenticator;
}

const REFUSALS = {
  code: 'This link has been used or has expired. Run "swarmctl dashboard" for a new one.',
  token: 'This token is not valid, or has expired.',
};
const DETAILS = { code: 'one-time link', token: 'token' };

export async function logIn(
  { sessions, audit, anonymous, users }: LoginComponents,
  request: IncomingMessage,
): Promise<NewSession> {
  const { method, secret } = await readLogin(request);
  // Each attempt costs an audit record, and a token also a read from the leader.
  const leave = anonymous.enter(request.socket);
  let grant: Grant | undefined;
  try {
    grant = await (method === 'code' ? sessions.redeem(secret) : tokenGrant(users, secret));
  } finally {
    leave();
  }
  const key = grant && (await sessions.open(grant));
  const session = key && (await sessions.find(key));
  const event = {
    Via: 'dashboard',
    From: request.socket.remoteAddress,
    Action: 'dashboard.login',
    Detail: DETAILS[method],
  } as const;
  if (!key || !session) {
    audit.record({ ...event, User: '', Outcome: 'refused', Error: 'SWM_UNAUTHENTICATED' });
    throw new SwarmError('SWM_UNAUTHENTICATED', REFUSALS[method]);
  }
  audit.record({ ...event, User: session.caller.Name, Role: session.caller.Role, Outcome: 'ok' });
  return { key, ...sessionInfo(session) };
}

/** Undefined if `key` has no session. */
export async function logOut(
  { audit, sessions }: LoginComponents,
  request: IncomingMessage,
  key: string,
): Promise<SessionInfo | undefined> {
  const From = request.socket.remoteAddress;
  const session = await sessions.close(key);
  if (!session) return undefined;
  const { Name: User, Role, Via } = session.caller;
  audit.record({ User, Role, Via, From, Action: 'dashboard.logout', Outcome: 'ok' });
  return sessionInfo(session);
}

export function sessionInfo({ caller, expiresAt }: Omit<Session, 'signal'>): SessionInfo {
  return { caller, expiresAt: new Date(expiresAt).toISOString() };
}

async function tokenGrant(users: UserAuthenticator, token: string): Promise<Grant | undefined> {
  const login = await users.byToken(token).catch(unlessRefused);
  return login && { caller: login.caller, credential: credentialOf(login) };
}

async function readLogin(
  request: IncomingMessage,
): Promise<{ method: 'code' | 'token'; secret: string }> {
  const { max } = DASHBOARD_LIMITS.loginBytes;
  const tooLong = () => invalid(`a login is limited to ${max} bytes`);
  const body = await readAtMost(request.iterator({ destroyOnReturn: false }), max, tooLong);
  try {
    const { code, token } = JSON.parse(body.toString());
    if (typeof code === 'string') return { method: 'code', secret: code };
    if (typeof token === 'string') return { method: 'token', secret: token.trim() };
  } catch {
    // The parser's message would quote the secret.
  }
  throw invalid('a login is a JSON object with a "code" or a "token"');
}
