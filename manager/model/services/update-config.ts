import { durationMs } from '../../../common/formats/duration.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  UpdateConfig,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../proto/gen/swarm/types.ts';
import { UNAVAILABLE_FACTOR } from '../thresholds.ts';
import { defaultOrderOf } from './update-order.ts';

/** A service's disruption budget is its update config. Updates, drains and rebalances share it. */

const DEFAULT_CONFIG = UpdateConfig.fromPartial({ parallelism: 1 });
const DEFAULT_MONITOR_MS = 5_000;
/** A replacement that does not run by then counts as failed. */
export const PROGRESS_DEADLINE_MS = 10 * 60_000;

export function configOf(service: Service): UpdateConfig {
  const rollingBack = service.updateStatus?.state === UpdateState.ROLLBACK_STARTED;
  const config = rollingBack ? service.spec?.rollback : service.spec?.update;
  return config ?? { ...DEFAULT_CONFIG, order: defaultOrderOf(service.spec) };
}

export function monitorMs(service: Service): number {
  return durationMs(configOf(service).monitor, DEFAULT_MONITOR_MS);
}

/** How long a task's own checks may keep it STARTING, on top of the progress deadline. */
export function startWaitMs({ listenWait, responseCheck }: Task): number {
  const heldMs = responseCheck?.holdsTraffic ? UNAVAILABLE_FACTOR * responseCheck.timeoutMs : 0;
  return (listenWait?.timeoutMs ?? 0) + heldMs;
}

export function delayMs(service: Service): number {
  return durationMs(configOf(service).delay, 0);
}

/** How many more slots may be disrupted while `busy` slots are. */
export function budgetLeft(service: Service, busy: number): number {
  const { parallelism } = configOf(service);
  return parallelism === 0 ? Infinity : Math.max(0, parallelism - busy);
}

export function isUpdating({ updateStatus }: Service): boolean {
  const state = updateStatus?.state;
  return state === UpdateState.UPDATING || state === UpdateState.ROLLBACK_STARTED;
}

export function isUpdatePaused({ updateStatus }: Service): boolean {
  const state = updateStatus?.state;
  return state === UpdateState.PAUSED || state === UpdateState.ROLLBACK_PAUSED;
}
