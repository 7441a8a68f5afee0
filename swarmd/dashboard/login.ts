import type { IncomingMessage } from 'node:http';
import { readAtMost } from '../../common/async/read-at-most.ts';
import type { AuditRecorder } from '../../common/audit.ts';
import type { NewSession, SessionInfo } from '../../common/dashboard.ts';
import { invalid, isSwarmError, SwarmError } from '../../common/errors.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import type { AnonymousConnections } from '../user-api/anonymous-connections.ts';
import type { Grant } from './grants.ts';
import type { Session, Sessions } from './sessions.ts';

export interface LoginComponents {
  readonly sessions: Sessions;
  readonly audit: AuditRecorder;
  readonly anonymous: AnonymousConnections;
  /** Throws SWM_UNAUTHENTICATED for a token that is not valid. */
  readonly authenticate: (token: string) => Promise<Grant>;
}

const REFUSALS = {
  code: 'This link has been used or has expired. Run "swarmctl dashboard" for a new one.',
  token: 'This token is not valid, or has expired.',
};
const DETAILS = { code: 'one-time link', token: 'token' };

export async function logIn(
  { sessions, audit, anonymous, authenticate }: LoginComponents,
  request: IncomingMessage,
): Promise<NewSession> {
  const { method, secret } = await readLogin(request);
  // Each attempt costs an audit record, and a token also a read from the leader.
  const leave = anonymous.enter(request.socket);
  let grant: Grant | undefined;
  try {
    grant =
      method === 'code' ? sessions.redeem(secret) : await authenticate(secret).catch(unlessRefused);
  } finally {
    leave();
  }
  const key = grant && sessions.open(grant);
  const session = key && sessions.find(key);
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

export function logOut(audit: AuditRecorder, session: Session, request: IncomingMessage): void {
  const { Name: User, Role, Via } = session.caller;
  const From = request.socket.remoteAddress;
  audit.record({ User, Role, Via, From, Action: 'dashboard.logout', Outcome: 'ok' });
  session.end();
}

export function sessionInfo({ caller, expiresAt }: Session): SessionInfo {
  return { caller, expiresAt: new Date(expiresAt).toISOString() };
}

function unlessRefused(error: unknown): undefined {
  if (!isSwarmError(error, 'SWM_UNAUTHENTICATED')) throw error;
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
