import { durationMs } from '../../../../common/formats/duration.ts';
import { CLUSTER_LIMITS, HEARTBEAT_PERIOD_MIN_MS } from '../../../../common/limits/cluster.ts';
import type { Cluster } from '../../../../proto/gen/swarm/objects.ts';
import { DEFAULT_HEARTBEAT_PERIOD_MS } from '../constants.ts';

/** Milliseconds. The default replaces a period outside the limits, which an earlier release may have stored. */
export function heartbeatPeriodOf(cluster: Cluster | undefined): number {
  const ms = durationMs(cluster?.spec?.dispatcher?.heartbeatPeriod, 0);
  const isUsable = ms >= HEARTBEAT_PERIOD_MIN_MS && ms <= CLUSTER_LIMITS.heartbeatPeriod.max * 1000;
  return isUsable ? ms : DEFAULT_HEARTBEAT_PERIOD_MS;
}
