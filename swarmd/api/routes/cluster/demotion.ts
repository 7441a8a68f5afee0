import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { catchUp } from '../../guards.ts';
import type { SwarmNodeApi } from '../../node-api.ts';

const CATCH_UP_TIMEOUT_MS = 3_000;
/** Covers a leadership transfer and the renewal of the node's certificate. */
const DEMOTION_TIMEOUT_MS = 15_000;
const POLL_MS = 100;

/** `node demote` returns before the node is a worker. Throws SWM_UNAVAILABLE if the demotion is stuck. */
export async function awaitDemotion(node: SwarmNodeApi, clock: Clock): Promise<void> {
  const { manager } = node;
  // The read fails once the manager is removed from Raft.
  if (manager) await catchUp(manager, clock, CATCH_UP_TIMEOUT_MS).catch(() => {});
  const stored = manager?.readLocal((tx) => tx.get('node', node.state().nodeId));
  const isDemoted = stored?.spec?.desiredRole === NodeRole.WORKER;
  // A demoted node stops its manager before it gets a worker's certificate.
  const isPending = () => node.state().role === 'manager' && (isDemoted || !node.manager);
  const deadline = clock.monotonic() + DEMOTION_TIMEOUT_MS;
  while (isPending() && clock.monotonic() < deadline) await sleep(clock, POLL_MS);
  if (!isDemoted || !isPending()) return;
  throw new SwarmError(
    'SWM_UNAVAILABLE',
    "This node's demotion has not finished: it is still a manager.",
    {
      hint: 'A demotion needs a quorum of the other managers. Check them with "swarmctl why", and leave again.',
    },
  );
}
