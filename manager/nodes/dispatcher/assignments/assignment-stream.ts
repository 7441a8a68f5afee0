import { type Clock, sleep } from '../../../../common/async/clock.ts';
import {
  type AssignmentsMessage,
  AssignmentsMessage_Type,
  type AssignmentsRequest,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import type { Store } from '../../../store/types.ts';
import { ASSIGNMENT_BATCH_MAX, ASSIGNMENT_BATCH_MS } from '../constants.ts';
import type { LoadBarrier } from '../routes/load-barrier.ts';
import type { RouteTable } from '../routes/route-table.ts';
import { SentRoutes } from '../routes/sent-routes.ts';
import { SentSampling } from '../samples/sent-sampling.ts';
import type { Session } from '../session.ts';
import { AssignmentSet, stampChanges } from './assignment-set.ts';
import type { Grants } from './grants.ts';
import type { SendPacer } from './send-pacer.ts';
import { SentStackNames, type StackNamesCache } from './stack-names.ts';

export interface AssignmentStreamComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly grants: Grants;
  readonly pacer: SendPacer;
  readonly stackNames: StackNamesCache;
  readonly routeTable: RouteTable;
  readonly loadBarrier: LoadBarrier;
}

/** All assignments of the session's node, then their changes. Ends the session's previous stream. */
export async function* assignmentStream(
  { clock, grants, loadBarrier, pacer, routeTable, stackNames, store }: AssignmentStreamComponents,
  { session, grantKey, routesDigest }: { readonly session: Session } & AssignmentsRequest,
  signal: AbortSignal,
): AsyncGenerator<AssignmentsMessage> {
  const { nodeId, dirtyTasks: dirty } = session;
  const ended = AbortSignal.any([signal, session.openAssignments()]);
  const set = new AssignmentSet(nodeId, (tx, task) => {
    if (!loadBarrier.holds(tx, task)) return task;
    session.heldTasks.add(task.id);
    // A node that has the order to stop already ignores this one.
    return { ...task, desiredState: TaskState.RUNNING };
  });
  const stacks = new SentStackNames(stackNames);
  const sampling = new SentSampling();
  ended.throwIfAborted();
  const unsubscribe = stackNames.onInvalidated((stack) => {
    if (stack === undefined || stacks.has(stack)) session.assignmentsChanged.fire();
  });
  ended.addEventListener('abort', unsubscribe, { once: true });
  const sentRoutes = new SentRoutes(routeTable, nodeId, routesDigest);
  let sequence = 0;
  await pacer.admit();
  let changes = store.view((tx) => {
    // A service stands for its reserve task.
    const taskIds = [...tx.find('task', { nodeId }), ...tx.find('service', { nodeId })].map(
      ({ id }) => id,
    );
    return [
      ...stampChanges(tx.find('claim', { nodeId })),
      ...set.reconcile(tx, taskIds),
      ...stacks.reconcile(tx, set.tasks()),
      ...sampling.reconcile(tx, set.tasks()),
    ];
  });
  let type = AssignmentsMessage_Type.COMPLETE;
  for (;;) {
    const routes = store.view((tx) => sentRoutes.next(tx));
    // More pages may follow, or a table that changed while these were sent.
    if (routes) session.assignmentsChanged.fire();
    if (type === AssignmentsMessage_Type.COMPLETE || changes.length > 0 || routes) {
      const appliesTo = sequence === 0 ? '' : `${sequence}`;
      const granted = await grants.forTasks(changes, grantKey);
      yield { type, appliesTo, resultsIn: `${++sequence}`, changes: granted, routes };
      type = AssignmentsMessage_Type.INCREMENTAL;
      session.assignmentsSent.fire();
    }
    await session.assignmentsChanged.wait(ended);
    if (dirty.size < ASSIGNMENT_BATCH_MAX) await sleep(clock, ASSIGNMENT_BATCH_MS, ended);
    await pacer.admit();
    // `dirty` may belong to the next stream by now.
    ended.throwIfAborted();
    const taskIds = [...dirty];
    dirty.clear();
    changes = store.view((tx) => [
      ...stampChanges([...session.dirtyClaims].flatMap((id) => tx.get('claim', id) ?? [])),
      ...set.reconcile(tx, taskIds),
      ...stacks.reconcile(tx, set.tasks()),
      ...sampling.reconcile(tx, set.tasks()),
    ]);
    session.dirtyClaims.clear();
  }
}
