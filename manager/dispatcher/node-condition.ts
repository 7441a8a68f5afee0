import type { Clock } from '../../common/async/clock.ts';
import type { HeartbeatRequest } from '../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';
import type { ReadTx, Store } from '../store/types.ts';
import { setNodeState } from './node-records.ts';
import type { Session } from './session.ts';

/** Stored, and compared by managers of every release; the API shows another text. */
const CONNTRACK_FULL = 'its table of connections is full';
/** Between two writes for one session: a node may beat as often as it likes. */
const REST_MS = 4_000;

/** Whether the node says that its host takes no new connections. */
export function isConntrackFull({ status }: Pick<Node, 'status'>): boolean {
  return status?.message === CONNTRACK_FULL;
}

/** Keeps what heartbeats say of a node that is ready in the message of its status. */
export function noteCondition(
  { clock, store }: { readonly clock: Clock; readonly store: Store },
  session: Session,
  { conntrackFull }: Pick<HeartbeatRequest, 'conntrackFull'>,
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
