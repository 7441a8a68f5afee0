import { isDeepStrictEqual } from 'node:util';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { boundedFailures } from '../../../../common/edge/routes/failing-routes.ts';
import { boundedRefusals } from '../../../../common/edge/routes/refusals.ts';
import { PROXY_ERROR_LENGTH_MAX } from '../../../../common/edge/routes/route.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { type HeartbeatRequest, HostShutdown } from '../../../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import type { ControllerComponents } from '../../../controller/controller.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { CONNTRACK_FULL, isConntrackFull } from '../../../model/nodes/nodes.ts';
import { judgesResponses } from '../../../model/routes/response-check.ts';
import { DISK_FULL_PERCENT, DISK_RECOVERED_PERCENT } from '../../../model/thresholds.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Session } from '../session.ts';
import { withDataPathReport, withVxlanSenders } from './data-path-condition.ts';
import { setNodeState } from './node-records.ts';

const FEATURE_LEVEL = 3;
const MTU_FEATURE_LEVEL = 4;

const PERCENT_LEVEL = 2;
const FAULT_LEVEL = 4;

/** The interval is between two writes for one session: a node may beat as often as it likes. */
const CONDITIONS = {
  disk: { minIntervalMs: 10_000, change: withDiskState },
  mtu: { minIntervalMs: 10_000, change: withMtuBlackHoles },
  peers: { minIntervalMs: 4_000, change: withUnreachablePeers },
  conntrack: { minIntervalMs: 4_000, change: withConntrack },
  proxy: { minIntervalMs: 4_000, change: withProxyErrors },
  dataPath: { minIntervalMs: 1_000, change: withDataPathReport },
  senders: { minIntervalMs: 10_000, change: withVxlanSenders },
};

interface ShutdownStatus {
  readonly state: NodeState;
  readonly message: string;
}

/** Not DOWN yet: that would start replacements while the old tasks are in their grace period. */
const STOPPING = { state: NodeState.DISCONNECTED, message: 'host is shutting down' };
const STOPPED = { state: NodeState.DOWN, message: 'host was shut down' };

/** What a heartbeat reports about the node's host. */
export type Condition = Partial<Omit<HeartbeatRequest, 'sessionId'>>;

type Components = Pick<ControllerComponents, 'clock' | 'store'>;

/** Stores a heartbeat's condition in the node's status. */
export function noteCondition(components: Components, session: Session, report: Condition): void {
  for (const condition of ['disk', 'peers', 'proxy', 'mtu', 'dataPath', 'senders'] as const)
    writeThrottled(components, session, condition, report);
  const { shutdown } = report;
  if (shutdown === HostShutdown.STOPPING) noteShutdown(components, session.nodeId, STOPPING);
  else if (shutdown === HostShutdown.STOPPED) noteShutdown(components, session.nodeId, STOPPED);
  else writeThrottled(components, session, 'conntrack', report);
}

/** Only a new registration makes the node ready again. */
function noteShutdown({ clock, store }: Components, nodeId: string, next: ShutdownStatus): void {
  const isNews = (tx: ReadTx) => {
    const state = tx.get('node', nodeId)?.status?.state;
    return state !== next.state && state !== NodeState.DOWN;
  };
  if (!store.view(isNews)) return;
  const written = store.update((tx) => {
    if (isNews(tx)) setNodeState(tx, nodeId, next.state, next.message, new Date(clock.now()));
  });
  // The heartbeat timeout remains as the fallback.
  written.catch(() => undefined);
}

function withConntrack(_: ReadTx, node: Node, report: Condition): Node | undefined {
  const isFull = report.conntrackFull ?? false;
  if (node.status?.state !== NodeState.READY || isConntrackFull(node) === isFull) return undefined;
  return { ...node, status: { ...node.status, message: isFull ? CONNTRACK_FULL : '' } };
}

function withProxyErrors(tx: ReadTx, node: Node, reported: Condition): Node | undefined {
  const proxyError = abbreviate(reported.proxyError ?? '', PROXY_ERROR_LENGTH_MAX) || undefined;
  const refusedRoutes = boundedRefusals(reported.refusedRoutes?.routes);
  const failures = boundedFailures(reported.failingRoutes?.routes);
  const failingRoutes = failures && judgesResponses(tx) ? failures : undefined;
  const isStored =
    proxyError === node.proxyError &&
    isDeepStrictEqual([refusedRoutes, failingRoutes], [node.refusedRoutes, node.failingRoutes]);
  return isStored ? undefined : { ...node, proxyError, refusedRoutes, failingRoutes };
}

function writeThrottled(
  { clock, store }: Components,
  { nodeId, writtenAt }: Session,
  condition: keyof typeof CONDITIONS,
  report: Condition,
): void {
  const { minIntervalMs, change } = CONDITIONS[condition];
  const changed = (tx: ReadTx): Node | undefined => {
    const node = tx.get('node', nodeId);
    return node && change(tx, node, report);
  };
  const elapsedMs = clock.monotonic() - (writtenAt.get(condition) ?? -Infinity);
  if (elapsedMs < minIntervalMs || !store.view(changed)) return;
  writtenAt.set(condition, clock.monotonic());
  const written = store.update((tx) => {
    const node = changed(tx);
    if (node) tx.update('node', node);
  });
  // The next heartbeat repeats it.
  written.catch(() => undefined);
}

/**
 * The node, if the state of its storage changed. Every heartbeat repeats it, so a downgrade loses
 * nothing and the required feature level stays.
 */
function withDiskState(tx: ReadTx, node: Node, report: Condition): Node | undefined {
  // The first heartbeat of a daemon has no sample yet.
  const isSampled = report.diskUsedPercent !== undefined || Boolean(report.diskFault);
  const diskFault = isSampled ? report.diskFault || undefined : node.diskFault;
  const fullDiskPercent = percentToStore(node, report.diskUsedPercent);
  const raftFailure =
    abbreviate(report.raftFailure ?? '', FINDING_LIMITS.raftFailure.max) || undefined;
  const percent =
    fullDiskPercent !== node.fullDiskPercent && supportsLevel(tx, PERCENT_LEVEL)
      ? { fullDiskPercent }
      : undefined;
  const hasFaultChanged = diskFault !== node.diskFault || raftFailure !== node.raftFailure;
  const isCleared = !diskFault && !raftFailure;
  const faults =
    hasFaultChanged && (isCleared || supportsLevel(tx, FAULT_LEVEL))
      ? { diskFault, raftFailure }
      : undefined;
  return percent || faults ? { ...node, ...percent, ...faults } : undefined;
}

/** The usage at which the disk became nearly full: following it would be a write per percent. */
function percentToStore(
  { fullDiskPercent }: Node,
  percent: number | undefined,
): number | undefined {
  if (percent === undefined) return fullDiskPercent;
  if (fullDiskPercent !== undefined)
    return percent >= DISK_RECOVERED_PERCENT ? fullDiskPercent : undefined;
  return percent >= DISK_FULL_PERCENT ? Math.min(percent, 100) : undefined;
}

/**
 * The node, if the peers that it cannot reach have changed. Every heartbeat repeats them, so a
 * downgrade loses nothing and the required feature level stays.
 */
function withUnreachablePeers(tx: ReadTx, node: Node, report: Condition): Node | undefined {
  const ids = (report.unreachablePeers?.ids ?? [])
    .slice(0, FINDING_LIMITS.unreachablePeers.max)
    .filter((id) => tx.get('node', id))
    .sort();
  if (isDeepStrictEqual(ids, node.unreachablePeers?.ids ?? [])) return undefined;
  if (ids.length === 0) return { ...node, unreachablePeers: undefined };
  return supportsLevel(tx, FEATURE_LEVEL) ? { ...node, unreachablePeers: { ids } } : undefined;
}

/** Likewise, for the paths that drop large packets. */
function withMtuBlackHoles(tx: ReadTx, node: Node, report: Condition): Node | undefined {
  const paths = (report.mtuBlackHoles?.paths ?? [])
    .slice(0, FINDING_LIMITS.mtuBlackHoles.max)
    .filter(({ nodeId }) => tx.get('node', nodeId));
  if (isDeepStrictEqual(paths, node.mtuBlackHoles?.paths ?? [])) return undefined;
  if (paths.length === 0) return { ...node, mtuBlackHoles: undefined };
  return supportsLevel(tx, MTU_FEATURE_LEVEL) ? { ...node, mtuBlackHoles: { paths } } : undefined;
}
