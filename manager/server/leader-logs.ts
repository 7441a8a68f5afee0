import { type Clock, sleep } from '../../common/async/clock.ts';
import { isSwarmError } from '../../common/base/errors.ts';
import { isFromHandler } from '../../common/system/grpc/errors.ts';
import { readStream } from '../../common/system/grpc/stream.ts';
import {
  type LogMessage,
  LogsService,
  type SubscribeLogsMessage,
  type SubscribeLogsRequest,
} from '../../proto/gen/swarm/logs.ts';
import type { LeaderRole } from '../leader/leader-role.ts';
import { type LeaderView, waitForNextLeader } from '../leader/leader-wait.ts';
import { LogPosition } from '../leader/log-position.ts';
import type { LeaderLink } from './control/leader-link.ts';

export interface LeaderLogsComponents {
  readonly clock: Clock;
  readonly consensus: LeaderView;
  readonly leadership: { readonly role: Pick<LeaderRole, 'logBroker'> | undefined };
  readonly leaderLink: Pick<LeaderLink, 'client'>;
}

/** For how long logs are asked for again, while no leader has any. */
const RETRY_TIMEOUT_MS = 20_000;
const PAUSE_MS = 50;

/** Logs from whoever leads. When that changes, the next leader is asked for the rest. */
export async function* leaderLogs(
  components: LeaderLogsComponents,
  request: SubscribeLogsRequest,
  signal: AbortSignal,
): AsyncGenerator<LogMessage> {
  const { clock } = components;
  const position = new LogPosition(request, clock.now());
  let wanted = request;
  for (let since = clock.monotonic(); ; wanted = position.rest()) {
    const asked = clock.monotonic();
    await waitForNextLeader(components, signal);
    try {
      for await (const { messages } of source(components, wanted, signal)) {
        since = clock.monotonic();
        yield* position.fresh(messages);
      }
      return;
    } catch (error) {
      if (signal.aborted || !isLeaderGone(error)) throw error;
      const now = clock.monotonic();
      // Who follows may hear nothing for hours: all was well then.
      if (now - asked >= RETRY_TIMEOUT_MS) since = now;
      if (now - since >= RETRY_TIMEOUT_MS) throw error;
      await sleep(clock, PAUSE_MS, signal);
    }
  }
}

/** Whether the leader, or the connection to it, ended; everything else is an answer. */
function isLeaderGone(error: unknown): boolean {
  if (isSwarmError(error, 'SWM_LEADER_LOST', 'SWM_NOT_LEADER', 'SWM_NO_LEADER')) return true;
  if (!isSwarmError(error, 'SWM_UNAVAILABLE') || !error.cause) return false;
  return !isFromHandler(error.cause);
}

function source(
  { leadership, leaderLink }: LeaderLogsComponents,
  request: SubscribeLogsRequest,
  signal: AbortSignal,
): AsyncIterable<SubscribeLogsMessage> {
  const broker = leadership.role?.logBroker;
  if (broker) return broker.subscribe(request, signal);
  const { path, requestSerialize, responseDeserialize } = LogsService.subscribeLogs;
  const client = leaderLink.client();
  const call = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
  return readStream(call, signal);
}
