import {
  DASHBOARD_PATHS,
  LOGIN_FRAGMENT,
  type LoginRequest,
  type NewSession,
  type SessionInfo,
  SOCKET_PROTOCOL,
} from '../../common/api/dashboard.ts';
import { Listeners } from '../../common/async/listeners.ts';

// Not a cookie: browsers send a host's cookies to all its ports, and attach them to other sites' requests.
const STORAGE_KEY = 'swarm-session';
const RETRY_MS = 2_000;

const endListeners = new Listeners();

/** An error response, with the API's message. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string | undefined;

  constructor(status: number, message: string, code?: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** Redeems the one-time link in the address bar, or resumes this browser's session, if there is one. */
export async function startSession(): Promise<SessionInfo | undefined> {
  if (!location.hash.startsWith(LOGIN_FRAGMENT)) return currentSession();
  const code = location.hash.slice(LOGIN_FRAGMENT.length);
  history.replaceState(null, '', location.pathname);
  try {
    return await logIn({ code });
  } catch (error) {
    const session = await currentSession();
    if (session) return session;
    throw error;
  }
}

export async function currentSession(): Promise<SessionInfo | undefined> {
  if (localStorage.getItem(STORAGE_KEY) === null) return undefined;
  try {
    return await (await send(DASHBOARD_PATHS.session)).json();
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) return undefined;
    throw error;
  }
}

/** Like `currentSession`, but retries while the manager cannot verify the session. */
export async function awaitSession(): Promise<SessionInfo | undefined> {
  for (;;) {
    try {
      return await currentSession();
    } catch {
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

export async function logIn(login: LoginRequest): Promise<SessionInfo> {
  const init = { method: 'POST', body: JSON.stringify(login) };
  const response = await checked(await fetch(DASHBOARD_PATHS.session, init));
  const { key, ...session }: NewSession = await response.json();
  localStorage.setItem(STORAGE_KEY, key);
  return session;
}

export async function logOut(): Promise<void> {
  await send(DASHBOARD_PATHS.session, { method: 'DELETE' }).finally(endSession);
}

/** Calls `listener` after a logout, and when the daemon no longer accepts the session. */
export function onSessionEnd(listener: () => void): () => void {
  return endListeners.add(listener);
}

/** A request to the cluster API, such as `/services/web`. Throws ApiError for an error status. */
export function apiFetch(path: string, init?: RequestInit): Promise<Response> {
  return send(DASHBOARD_PATHS.api + path, init);
}

export function openSocket(path: string): WebSocket {
  const url = location.origin.replace(/^http/, 'ws') + path;
  return new WebSocket(url, [SOCKET_PROTOCOL, localStorage.getItem(STORAGE_KEY) ?? 'none']);
}

async function send(path: string, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set('authorization', `Bearer ${localStorage.getItem(STORAGE_KEY)}`);
  if (init.body) headers.set('content-type', 'application/json');
  const response = await fetch(path, { ...init, headers });
  // The API has 401s of its own, such as a registry's; only the session's has this header.
  if (response.headers.has('www-authenticate')) endSession();
  return checked(response);
}

async function checked(response: Response): Promise<Response> {
  if (response.ok) return response;
  const body: { message?: string; code?: string } = await response.json().catch(() => ({}));
  const message = body.message?.replace(/^rpc error: code = \w+ desc = /, '');
  throw new ApiError(response.status, message ?? `HTTP status ${response.status}`, body.code);
}

function endSession(): void {
  localStorage.removeItem(STORAGE_KEY);
  endListeners.emit();
}
