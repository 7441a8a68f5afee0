import { Metadata, type ServiceError } from '@grpc/grpc-js';
import type { Clock } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { FEATURE_LEVEL } from '../../../common/base/version.ts';
import { fromServiceError } from '../../../common/system/grpc/errors.ts';
import { type RaftMembershipServiceClient, RaftService } from '../../../proto/gen/swarm/raft.ts';
import { callUnary } from '../../rpc/unary.ts';
import { HEALTH_TIMEOUT_MS } from '../constants.ts';
import {
  type Dialer,
  type ManagerAddress,
  membershipClient,
  raftClient,
} from '../transport/dial.ts';

export interface RemoteComponents extends Dialer {
  readonly clock: Clock;
}

const REDIRECT_RETRY_MS = 100;
const REDIRECT_ATTEMPTS_MAX = 20;

/** Sends a member's current address to the leader. */
export function announceAddress(
  components: RemoteComponents,
  leader: ManagerAddress,
  self: { readonly raftId: number; readonly addr: string },
): Promise<void> {
  const request = { ...self, featureLevel: FEATURE_LEVEL };
  return ask(components, leader, (client, ...call) => client.join(request, ...call));
}

/** Asks the leader to remove the calling member. */
export function leave(components: RemoteComponents, leader: ManagerAddress): Promise<void> {
  return ask(components, leader, (client, ...call) => client.leave({}, ...call));
}

/**
 * Repeats a call to the leader while it is redirected: the leader may have changed again, and a newly
 * elected one of 0.1.0 redirects to itself until it has applied its first entry.
 */
export async function retryRedirects(clock: Clock, call: () => Promise<void>): Promise<void> {
  const isRetryable = (error: unknown) => isSwarmError(error, 'SWM_NOT_LEADER');
  const policy = { delayMs: REDIRECT_RETRY_MS, attempts: REDIRECT_ATTEMPTS_MAX, isRetryable };
  await retry(clock, policy, call);
}

/** Rejects with SWM_FAILED_PRECONDITION unless a manager answers at the address. */
export async function checkHealth(
  components: RemoteComponents,
  remote: ManagerAddress,
): Promise<void> {
  const client = raftClient(components, remote);
  const deadline = components.clock.now() + HEALTH_TIMEOUT_MS;
  try {
    await new Promise<void>((resolve, reject) => {
      client.health({}, new Metadata(), { deadline }, (error) =>
        error ? reject(error) : resolve(),
      );
    });
  } catch (error) {
    const message = `The new manager is unreachable at its advertised address ${remote.addr}: ${errorMessage(fromServiceError(error))}`;
    throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
      hint: 'Join with an --advertise-addr that the other managers can reach.',
      cause: error,
    });
  } finally {
    client.close();
  }
}

/** The addresses that the manager at `addr` has for `members`, by Raft id, including its own. */
export async function askForAddresses(
  components: RemoteComponents,
  addr: string,
  members: readonly { readonly raftId: number }[],
): Promise<Map<number, string>> {
  const client = raftClient(components, { nodeId: '', addr });
  const options = { clock: components.clock, timeoutMs: HEALTH_TIMEOUT_MS };
  try {
    const { raftId: remoteId } = await callUnary(client, RaftService.health, {}, options);
    const addresses = new Map<number, string>();
    for (const { raftId } of members) {
      const found = await callUnary(client, RaftService.resolveAddress, { raftId }, options).catch(
        () => undefined,
      );
      if (found) addresses.set(raftId, found.addr);
    }
    return addresses.set(remoteId, addr);
  } finally {
    client.close();
  }
}

type Callback = (error: ServiceError | null) => void;

async function ask(
  components: RemoteComponents,
  leader: ManagerAddress,
  call: (
    client: RaftMembershipServiceClient,
    metadata: Metadata,
    options: { deadline: number },
    callback: Callback,
  ) => void,
): Promise<void> {
  const client = membershipClient(components, leader);
  const deadline = components.clock.now() + 2 * HEALTH_TIMEOUT_MS;
  try {
    await new Promise<void>((resolve, reject) => {
      call(client, new Metadata(), { deadline }, (error) => {
        if (error) reject(fromServiceError(error));
        else resolve();
      });
    });
  } finally {
    client.close();
  }
}
