// Reads a snapshot from the store, and leaves out the product's own records of releases.

import { routesOfHost } from '../../../manager/model/routes/hosts.ts';
import { targetOfTask } from '../../../manager/model/routes/task-targets.ts';
import { imageOf, nameOf } from '../../../manager/model/specs/specs.ts';
import { hasEnded, isRunnable, isRunning } from '../../../manager/model/tasks/tasks.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { CanaryStatus_Phase } from '../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Stack_State } from '../../../proto/gen/swarm/stacks.ts';
import {
  TaskReason,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../proto/gen/swarm/types.ts';
import type { Apps } from './apps.ts';
import type { Snapshot, TaskView } from './snapshot.ts';
import { ACTIONS, buildOf, HOST, releaseOf, SIDE_HOST } from './specs.ts';
import { buildName, type Image, releaseName } from './steps.ts';

export function findService(tx: ReadTx, key: 'web' | 'successor'): Service | undefined {
  return [...tx.all('service')].find(({ spec }) => nameOf(spec) === `app_${key}`);
}

export function observe(tx: ReadTx, apps: Apps, now: number): Snapshot {
  const { id, spec, stopped, updateStatus, canaryStatus } = findService(tx, 'web')!;
  const [stack] = tx.all('stack');
  const successor = findService(tx, 'successor');
  const [served] = routesOfHost(tx, HOST);
  const viewOf = (task: Task): TaskView => {
    const isWanted = isRunnable(task) && !hasEnded(task);
    const target = isWanted && served ? targetOfTask(served, task) : undefined;
    const { image, port, published } = buildOf(task.spec, task.endpoint?.spec);
    return {
      image,
      port,
      published,
      id: task.id,
      slot: task.slot,
      isWanted,
      hasStarted: apps.hasStarted(task.id),
      serves: isWanted && isRunning(task),
      isHeld: isWanted && task.status?.reason === TaskReason.AWAITING_RESPONSE,
      failedByResponses: task.status?.reason === TaskReason.BAD_RESPONSES,
      protocol: target && (target.protocol || 'http'),
      answer: target ? apps.answer(task.id, '/', target) : 'unrouted',
    };
  };
  return {
    now,
    release: releaseOf(spec!),
    replicas: !stopped && spec?.mode?.$case === 'replicated' ? spec.mode.replicated.replicas : 0,
    continuesOnFailure: spec?.update?.failureAction === ACTIONS.continue,
    update: UpdateState[updateStatus?.state ?? 0]?.toLowerCase() as Snapshot['update'],
    stack: Stack_State[stack!.state].toLowerCase() as Snapshot['stack'],
    message: [updateStatus, ...stack!.failures].flatMap((one) => one?.message ?? []).join('; '),
    awaitsPromotion: canaryStatus?.phase === CanaryStatus_Phase.AWAITING_PROMOTION,
    tasks: tx.find('task', { serviceId: id }).map(viewOf),
    successor: successor && {
      image: imageOf(successor.spec?.task) as Image,
      hasRoute: routesOfHost(tx, SIDE_HOST)[0]?.service.id === successor.id,
    },
  };
}

export function describeSnapshot({ release, update, stack, tasks }: Snapshot): string {
  const stateOf = ({ serves, isHeld, hasStarted }: TaskView) =>
    serves ? '' : isHeld ? ' held' : hasStarted ? ' starting' : ' new';
  const wanted = tasks
    .filter(({ isWanted }) => isWanted)
    .map((task) => `${task.slot}=${buildName(task)}${stateOf(task)}`);
  return `${releaseName(release)} ${update}, stack ${stack} [${wanted.sort().join(', ')}]`;
}
