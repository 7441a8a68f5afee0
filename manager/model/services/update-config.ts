import { durationMs } from '../../../common/formats/duration.ts';
import {
  LISTEN_TIMEOUT_LABEL,
  LISTEN_TIMEOUT_MAX_MS,
  parseListenTimeout,
} from '../../../common/workloads/labels/listen-timeout.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { UpdateConfig } from '../../../proto/gen/swarm/types.ts';
import { isRollingBack } from '../releases/facts.ts';
import { defaultOrderOf } from './update-order.ts';

/** A service's disruption budget is its update config. Updates, drains and rebalances share it. */

const DEFAULT_CONFIG = UpdateConfig.fromPartial({ parallelism: 1 });
const DEFAULT_MONITOR_MS = 5_000;
const DEFAULT_LISTEN_TIMEOUT_MS = 150_000;
const ANY_PORT_TIMEOUT_MS = 10_000;
/** The default listen timeout is at least this multiple of the predecessor's startup time. */
const STARTUP_FACTOR = 2;
/** A replacement that does not run by then counts as failed. */
export const PROGRESS_DEADLINE_MS = 10 * 60_000;

export function configOf(service: Service): UpdateConfig {
  const config = isRollingBack(service) ? service.spec?.rollback : service.spec?.update;
  return config ?? { ...DEFAULT_CONFIG, order: defaultOrderOf(service.spec) };
}

export function monitorMs(service: Service): number {
  return durationMs(configOf(service).monitor, DEFAULT_MONITOR_MS);
}

export function delayMs(service: Service): number {
  return durationMs(configOf(service).delay, 0);
}

/** How many more slots may be disrupted while `busy` slots are. */
export function budgetLeft(service: Service, busy: number): number {
  const { parallelism } = configOf(service);
  return parallelism === 0 ? Infinity : Math.max(0, parallelism - busy);
}

export function listenTimeoutMs({ spec }: Service, startupMs = 0): number {
  const scaledMs = STARTUP_FACTOR * Math.ceil(startupMs / 1_000) * 1_000;
  const defaultMs = Math.min(Math.max(DEFAULT_LISTEN_TIMEOUT_MS, scaledMs), LISTEN_TIMEOUT_MAX_MS);
  return parseListenTimeout(spec?.annotations?.labels[LISTEN_TIMEOUT_LABEL]) ?? defaultMs;
}

/** The wait for any port is short, because a service may rightly stop listening. */
export function anyPortTimeoutMs(service: Service, startupMs: number): number {
  const timeoutMs = Math.max(ANY_PORT_TIMEOUT_MS, STARTUP_FACTOR * startupMs);
  return Math.min(timeoutMs, listenTimeoutMs(service, startupMs));
}
