// The leader reschedules a node's tasks after three missed heartbeats, and a restart on a busy machine
// can take longer. Every release takes the period from the cluster's spec, so an upgrade extends it there.
import type { ClusterSpec } from '../../../../common/api/docker/objects.ts';

export const UPGRADE_HEARTBEAT_S = 30;
const EXTENDED_NS = UPGRADE_HEARTBEAT_S * 1e9;
const DEFAULT_NS = 5e9;
/** Holds the original period, so that any client can restore it after an interrupted run. */
const LABEL = 'swarmctl.heartbeat-before-upgrade';

const periodNs = (spec: ClusterSpec) => spec.Dispatcher.HeartbeatPeriod || DEFAULT_NS;

/** Undefined if the period is long enough. */
export function extendHeartbeat(spec: ClusterSpec): ClusterSpec | undefined {
  if (periodNs(spec) >= EXTENDED_NS) return undefined;
  const Labels = { ...spec.Labels, [LABEL]: `${periodNs(spec)}` };
  return { ...spec, Labels, Dispatcher: { HeartbeatPeriod: EXTENDED_NS } };
}

/** Undefined if the period was not extended. Keeps a period that a user has set since. */
export function restoreHeartbeat(spec: ClusterSpec): ClusterSpec | undefined {
  const { [LABEL]: original, ...Labels } = spec.Labels ?? {};
  if (original === undefined) return undefined;
  if (periodNs(spec) !== EXTENDED_NS) return { ...spec, Labels };
  return { ...spec, Labels, Dispatcher: { HeartbeatPeriod: Number(original) || DEFAULT_NS } };
}

/** A node gets the extension with its next heartbeat, whose time has jitter. */
export function extensionDelayMs(before: ClusterSpec): number {
  return extendHeartbeat(before) ? (1.2 * periodNs(before)) / 1e6 : 0;
}
