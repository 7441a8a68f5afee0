import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import {
  MANAGER_OF_HEADER,
  MISDIRECTED,
} from '../../../common/api/cluster/manager-precondition.ts';
import { PORT_MAX } from '../../../common/net/port.ts';
import { CliError, ConnectionError } from '../../base/cli-error.ts';
import { ApiClient, ApiError } from '../../client/client.ts';
import { parseDestination } from '../../client/ssh/destination.ts';
import {
  directTarget,
  hasSharedConnection,
  killSharedConnection,
} from '../../client/ssh/multiplex.ts';
import type { FailoverInit } from './endpoints.ts';

/** A login, and the election that follows the loss of a leader. */
const PROBE_TIMEOUT_MS = 20_000;
/** The next host is probed this much later, so that several dead ones cost one timeout. */
const STAGGER_MS = 1_500;
const PING_TIMEOUT_MS = 4_000;
const PORT_TIMEOUT_MS = 3_000;

export interface Search {
  /** A manager of the cluster that has a leader. */
  readonly found?: string;
  /** Failing that, one without. */
  readonly leaderless?: string | undefined;
  readonly problems: ReadonlyMap<string, Error>;
}

/** Only a manager of the requested cluster gives this answer. */
export function isLeaderless(error: Error): boolean {
  return (
    error instanceof ApiError && error.status === MISDIRECTED && error.code === 'SWM_NO_LEADER'
  );
}

export async function findManager(
  init: FailoverInit,
  hosts: readonly string[],
  signal?: AbortSignal,
): Promise<Search> {
  const problems = new Map<string, Error>();
  const ended = new AbortController();
  const either = signal ? AbortSignal.any([signal, ended.signal]) : ended.signal;
  const waiting = [...hosts];
  let stagger: NodeJS.Timeout | undefined;
  const found = await new Promise<string | undefined>((resolve) => {
    const next = () => {
      clearTimeout(stagger);
      if (either.aborted || problems.size === hosts.length) return resolve(undefined);
      const host = waiting.shift();
      if (!host) return;
      stagger = setTimeout(next, STAGGER_MS);
      probe(init, host, PROBE_TIMEOUT_MS, either).then(
        () => resolve(host),
        (error: Error) => {
          problems.set(host, error);
          next();
        },
      );
    };
    next();
  });
  clearTimeout(stagger);
  ended.abort();
  if (found) return { found, problems };
  return { leaderless: [...problems].find(([, error]) => isLeaderless(error))?.[0], problems };
}

/** Whether the manager also leaves a quick request unanswered. */
export async function isStalled(
  init: FailoverInit,
  host: string,
  signal: AbortSignal,
): Promise<boolean> {
  if (host.startsWith('ssh:')) {
    const { connectTimeoutMs } = init.options;
    // Without a shared login, ssh may be prompting for a passphrase. Its own timeouts apply.
    if (!(await hasSharedConnection({ ...parseDestination(host), connectTimeoutMs }))) return false;
  }
  return probe(init, host, PING_TIMEOUT_MS, signal).then(
    () => false,
    () => !signal.aborted,
  );
}

/**
 * Ends the shared login to a dead host, which ssh would take 40 seconds to notice. An `ssh` whose session
 * never opened then connects by itself, and its error shows that the request was not sent.
 */
export async function dropDeadLogin(
  init: FailoverInit,
  host: string,
  signal: AbortSignal,
): Promise<void> {
  // A slow manager must keep its write, so the network has to fail too.
  if (!(await isStalled(init, host, signal))) return;
  if ((await isPortOpen(host, PORT_TIMEOUT_MS)) !== false || signal.aborted) return;
  const { connectTimeoutMs } = init.options;
  await killSharedConnection({ ...parseDestination(host), connectTimeoutMs });
}

/** Undefined where that cannot be seen from here, as behind a jump host. */
export async function isPortOpen(host: string, timeoutMs: number): Promise<boolean | undefined> {
  const [, v6, name = v6, port] = /^tcp:\/\/(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(host) ?? [];
  const tcp = name && { host: name, port: Number(port) };
  const target = host.startsWith('ssh:') ? directTarget(parseDestination(host)) : tcp;
  if (!target || target.port > PORT_MAX) return undefined;
  const socket = connect({ ...target, timeout: timeoutMs });
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true));
    socket.once('timeout', () => resolve(false)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

/** `GET /swarm` needs a leader and returns the cluster's ID, so it also verifies a 0.3.0 manager. */
async function probe(
  { clusterId, options }: FailoverInit,
  host: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const late = new AbortController();
  const timeout = () => late.abort(new ConnectionError('no response', 'no response', false));
  const timer = setTimeout(timeout, timeoutMs);
  try {
    const response = await new ApiClient(host, options).stream('GET', '/swarm', {
      headers: { [MANAGER_OF_HEADER]: clusterId },
      signal: AbortSignal.any([signal, late.signal]),
    });
    const { ID } = (await json(response)) as { ID?: unknown };
    if (ID !== clusterId) throw new CliError('a manager of another cluster');
  } finally {
    clearTimeout(timer);
  }
}
