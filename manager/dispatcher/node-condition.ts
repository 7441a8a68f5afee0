import type { Clock } from '../../common/async/clock.ts';
import { type HeartbeatRequest, HostShutdown } from '../../proto/gen/swarm/dispatcher.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';
import { CONNTRACK_FULL, isConntrackFull } from '../model/nodes.ts';
import type { ReadTx, Store } from '../store/types.ts';
import { noteDiskUsage } from './disk-condition.ts';
import { setNodeState } from './node-records.ts';
import { noteUnreachablePeers } from './overlay-condition.ts';
import type { Session } from './session.ts';

/** Between two writes for one session: a node may beat as often as it likes. */
const REST_MS = 4_000;

interface ShutdownStatus {
  readonly state: NodeState;
  readonly message: string;
}

/** Not DOWN yet: that would start replacements while the old tasks are in their grace period. */
const STOPPING = { state: NodeState.DISCONNECTED, message: 'host is shutting down' };
const STOPPED = { state: NodeState.DOWN, message: 'host was shut down' };

/** What a heartbeat reports about the node's host. */
export type Condition = Partial<Omit<HeartbeatRequest, 'sessionId'>>;

interface Components {
  readonly clock: Clock;
  readonly store: Store;
}

/** Stores a heartbeat's condition in the node's status. */
export function noteCondition(
  components: Components,
  session: Session,
  { conntrackFull = false, shutdown, diskUsedPercent, unreachablePeers }: Condition,
): void {
  if (diskUsedPercent !== undefined) noteDiskUsage(components, session, diskUsedPercent);
  noteUnreachablePeers(components, session, unreachablePeers?.ids ?? []);
  if (shutdown === HostShutdown.STOPPING) noteShutdown(components, session.nodeId, STOPPING);
  else if (shutdown === HostShutdown.STOPPED) noteShutdown(components, session.nodeId, STOPPED);
  else noteConntrack(components, session, conntrackFull);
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

function noteConntrack(
  { clock, store }: Components,
  session: Session,
  conntrackFull: boolean,
): void {
  const { nodeId, notedAt } = session;
  const isNews = (tx: ReadTx) => {
    const node = tx.get('node', nodeId);
    return node?.status?.state === NodeState.READY && isConntrackFull(node) !== conntrackFull;
  };
  if (clock.monotonic() - notedAt < REST_MS || !store.view(isNews)) return;
  session.notedAt = clock.monotonic();
  const message = conntrackFull ? CONNTRACK_FULL : '';
  const written = store.update((tx) => {
    if (isNews(tx)) setNodeState(tx, nodeId, NodeState.READY, message, new Date(clock.now()));
  });
  // The next heartbeat says it again.
  written.catch(() => undefined);
}
