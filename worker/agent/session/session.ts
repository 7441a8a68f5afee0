import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import type { Trigger } from '../../../common/async/trigger.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { durationMs } from '../../../common/formats/duration.ts';
import type {
  AssignmentsMessage,
  AssignmentsRequest,
  HeartbeatRequest,
  SessionMessage,
  SessionRequest,
  TaskStatusUpdate,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { ManagerConnection } from './connection.ts';
import type { RegistrationTimeout } from './registration-timeout.ts';

export interface SessionHandlers {
  /** The first message comes before anything else of the session. */
  readonly onMessage: (message: SessionMessage) => void;
  readonly onAssignments: (message: AssignmentsMessage) => Promise<void>;
  /** Brings statuses to `send` until aborted. */
  readonly reportStatuses: (
    send: (updates: readonly TaskStatusUpdate[], signal: AbortSignal) => Promise<void>,
    signal: AbortSignal,
  ) => Promise<never>;
  /** Called for each heartbeat. */
  readonly condition: () => Omit<HeartbeatRequest, 'sessionId'>;
  /** Fires when the condition must not wait for the next regular heartbeat. */
  readonly urgentNews: Trigger;
  readonly onHeartbeatPeriod: (ms: number) => void;
  /** Whatever else goes on for as long as the session lasts. */
  readonly beside: readonly ((
    connection: ManagerConnection,
    signal: AbortSignal,
  ) => Promise<never>)[];
}

/** Of a session that there is: a manager that takes longer is left for another one. */
const RPC_TIMEOUT_MS = 5_000;
/**
 * A report queues behind the leader's other writes, and retrying or registering again would only add
 * to them. Heartbeats detect a manager that is gone.
 */
const REPORT_TIMEOUT_MS = 120_000;
const DEFAULT_PERIOD_MS = 5_000;

/**
 * One session with the leader over one connection: registration, heartbeats, assignments and
 * statuses. They fail together; always rejects, with the first failure or the signal's reason.
 */
export async function runSession(
  components: {
    readonly connection: ManagerConnection;
    readonly clock: Clock;
    /** Lasts longer than a session: the next one knows how slow the managers are. */
    readonly registrationTimeout: RegistrationTimeout;
    readonly handlers: SessionHandlers;
  },
  { request, ...held }: { request: SessionRequest } & Omit<AssignmentsRequest, 'sessionId'>,
  signal: AbortSignal,
): Promise<never> {
  const { connection, clock, registrationTimeout, handlers } = components;
  const over = new AbortController();
  const ended = AbortSignal.any([signal, over.signal]);
  const messages = connection.session(request, ended)[Symbol.asyncIterator]();
  let parts: Promise<never>[] = [];
  try {
    const first = await registrationTimeout.wait(clock, (ms) =>
      timed({ clock, ms }, 'the registration', ended, () => next(messages)),
    );
    const { sessionId } = first;
    handlers.onMessage(first);
    const send = async (updates: readonly TaskStatusUpdate[], sending: AbortSignal) =>
      timed({ clock, ms: REPORT_TIMEOUT_MS }, 'a status report', sending, (limit) =>
        connection.updateTaskStatus({ sessionId, updates }, limit),
      );
    parts = [
      follow(messages, handlers.onMessage),
      heartbeats({ connection, clock, handlers }, sessionId, ended),
      assignments(connection, { sessionId, ...held }, handlers, ended),
      handlers.reportStatuses(send, ended),
      ...handlers.beside.map((part) => part(connection, ended)),
    ];
    return await Promise.race(parts);
  } finally {
    over.abort(new Error('the session has ended'));
    await Promise.allSettled(parts);
  }
}

async function next(messages: AsyncIterator<SessionMessage>): Promise<SessionMessage> {
  const result = await messages.next();
  if (result.done) throw ended('session');
  return result.value;
}

async function follow(
  messages: AsyncIterator<SessionMessage>,
  onMessage: (message: SessionMessage) => void,
): Promise<never> {
  for (;;) onMessage(await next(messages));
}

async function heartbeats(
  {
    connection,
    clock,
    handlers,
  }: { connection: ManagerConnection; clock: Clock; handlers: SessionHandlers },
  sessionId: string,
  signal: AbortSignal,
): Promise<never> {
  for (;;) {
    const { period } = await timed({ clock }, 'a heartbeat', signal, (limit) =>
      connection.heartbeat({ sessionId, ...handlers.condition() }, limit),
    );
    const periodMs = durationMs(period, DEFAULT_PERIOD_MS);
    handlers.onHeartbeatPeriod(periodMs);
    const due = clock.setTimer(periodMs, () => handlers.urgentNews.fire());
    await handlers.urgentNews.wait(signal).finally(() => due.cancel());
  }
}

async function assignments(
  connection: ManagerConnection,
  request: AssignmentsRequest,
  handlers: Pick<SessionHandlers, 'onAssignments'>,
  signal: AbortSignal,
): Promise<never> {
  for await (const message of connection.assignments(request, signal)) {
    await handlers.onAssignments(message);
  }
  throw ended('assignments');
}

function ended(stream: string): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', `the manager closed the ${stream} stream`);
}

function timed<T>(
  { clock, ms = RPC_TIMEOUT_MS }: { clock: Clock; ms?: number },
  what: string,
  signal: AbortSignal,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const text = `the manager did not respond to ${what} within ${ms / 1000} s`;
  const late = () => new SwarmError('SWM_TIMEOUT', text);
  return within(clock, { ms, late, signal }, call);
}
