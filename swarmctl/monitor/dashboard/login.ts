import { randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { DashboardLogin } from '../../../common/api/dashboard.ts';
import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import { sleep, systemClock } from '../../../common/async/clock.ts';
import { readJsonLines } from '../../../common/async/json-lines.ts';
import { DASHBOARD_LIMITS } from '../../../common/limits/dashboard.ts';
import { type ApiClient, ApiError } from '../../client/client.ts';
import { type Context, describeError } from '../../output/context.ts';

export const LOGINS_PATH = '/dashboard/logins';
const RECONNECT: BackoffPolicy = { initialMs: 250, maxMs: 2_000 };

type Client = Pick<Context, 'api' | 'err'>;

/**
 * Holds the connection that keeps a tunnel's login valid, and reconnects until `signal` aborts. Yields
 * a one-time code at first, and again if the login did not survive a reconnection.
 */
export async function* holdLogin(
  client: Client,
  role: string | undefined,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const { api, err } = client;
  const request = { body: { Role: role, Tunnel: randomUUID() }, signal };
  const connect = () => api.stream('POST', LOGINS_PATH, request);
  for (let response = await connect(); ; ) {
    try {
      for await (const { Code } of readJsonLines<DashboardLogin>(response)) if (Code) yield Code;
    } catch {
      // Unix sockets, TLS and SSH each report a lost connection differently.
    }
    signal.throwIfAborted();
    err.write('The connection to swarmd was lost. Reconnecting…\n');
    response = await reconnect(client, connect, signal);
    err.write('Reconnected.\n');
  }
}

async function reconnect(
  { api, err }: Client,
  connect: () => Promise<IncomingMessage>,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const deadline = systemClock.monotonic() + DASHBOARD_LIMITS.session.max * 1000;
  let reported = '';
  for (let attempt = 1; ; attempt++) {
    await sleep(systemClock, backoffMs(RECONNECT, attempt), signal);
    try {
      return await connect();
    } catch (error) {
      if (signal.aborted || systemClock.monotonic() > deadline || (await isFinal(api, error)))
        throw error;
      const reason = describeError(error);
      if (reason !== reported) err.write(`${reason}\n`);
      reported = reason;
    }
  }
}

async function isFinal(api: ApiClient, error: unknown): Promise<boolean> {
  if (!(error instanceof ApiError)) return false;
  if (error.code !== 'SWM_NOT_MANAGER') return [401, 403, 404].includes(error.status);
  // A manager that is still starting gives the same error.
  const ping = await api.stream('HEAD', '/_ping').catch(() => undefined);
  return ping?.resume().headers.swarm === 'inactive';
}
