import { type Clock, sleep } from '../../../common/async/clock.ts';
import { deadline, endsWithin } from '../../../common/async/deadline.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import type { VolumeHoldRequest } from '../../../proto/gen/swarm/control.ts';
import type { RequestOrigin } from '../../../proto/gen/swarm/origin.ts';
import type { Store } from '../../store/types.ts';
import { HOLD_LEASE_MS } from './expiry.ts';
import type { WaitComponents } from './waits.ts';
import { JOB_TIMEOUT_MS, waitForJobs, waitUntilStopped } from './waits.ts';

export interface HoldVolumeComponents {
  readonly manager: {
    readonly readLocal: Store['view'];
    readonly subscribe: Store['subscribe'];
    readonly control: Record<
      `${'acquire' | 'renew' | 'release'}VolumeHold`,
      (request: VolumeHoldRequest, origin?: RequestOrigin) => Promise<unknown>
    >;
  };
  readonly clock: Clock;
  readonly random: Random;
  /** The API request that takes the hold. */
  readonly origin?: RequestOrigin;
}

export interface LeasedHold {
  /** Aborts when the lease is lost, before the volume's tasks can start again. */
  readonly signal: AbortSignal;
  /** Never rejects: a hold that cannot be released expires. */
  release(): Promise<void>;
}

const RENEW_MS = HOLD_LEASE_MS / 6;
/** The holder gives up early, in case its clock is slower than the leader's. */
const SAFE_MS = HOLD_LEASE_MS - RENEW_MS;

type HoldTarget = Omit<VolumeHoldRequest, 'holder'>;

/** Holds a volume from any manager, and resolves once its tasks have stopped. */
export async function holdVolume(
  components: HoldVolumeComponents,
  target: HoldTarget,
  signal: AbortSignal,
): Promise<LeasedHold> {
  await waitForJobs(waitComponents(components), [target], { ms: JOB_TIMEOUT_MS.unstaged, signal });
  const hold = await leaseHold(components, target);
  const either = deadline(components.clock, Infinity, signal, hold.signal);
  try {
    await waitUntilStopped(waitComponents(components), [target], either.signal);
    return hold;
  } catch (error) {
    await hold.release();
    throw error;
  } finally {
    either.cancel();
  }
}

export function waitComponents({ manager, clock }: HoldVolumeComponents): WaitComponents {
  const store = {
    view: manager.readLocal.bind(manager),
    subscribe: manager.subscribe.bind(manager),
  };
  return { store, clock };
}

/** Takes the hold, and renews its lease until it is released. */
export async function leaseHold(
  components: HoldVolumeComponents,
  target: HoldTarget,
): Promise<LeasedHold> {
  const { manager, clock, random } = components;
  const request = { ...target, holder: newId(random) };
  const requestedAt = clock.monotonic();
  await manager.control.acquireVolumeHold(request, components.origin);

  const released = new AbortController();
  const lost = new AbortController();
  void renewUntilLost(components, request, requestedAt, released.signal).then(() => {
    if (released.signal.aborted) return;
    const message = `the hold on volume ${target.volume} expired: no leader renewed it in time`;
    lost.abort(new SwarmError('SWM_UNAVAILABLE', message));
  });
  const release = async () => {
    released.abort();
    await manager.control.releaseVolumeHold(request).catch(() => undefined);
  };
  return { signal: lost.signal, release };
}

async function renewUntilLost(
  { manager, clock }: HoldVolumeComponents,
  request: VolumeHoldRequest,
  acquiredAt: number,
  released: AbortSignal,
): Promise<void> {
  let validUntil = acquiredAt + SAFE_MS;
  const remaining = () => validUntil - clock.monotonic();
  while (remaining() > 0 && !released.aborted) {
    try {
      await sleep(clock, Math.min(RENEW_MS, remaining()), released);
      const sentAt = clock.monotonic();
      const renewal = manager.control.renewVolumeHold(request);
      if (await endsWithin(clock, remaining(), renewal, released)) validUntil = sentAt + SAFE_MS;
    } catch (error) {
      if (isSwarmError(error, 'SWM_NOT_FOUND')) return;
    }
  }
}
