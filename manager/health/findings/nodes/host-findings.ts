import type { Finding } from '../../../../common/api/health/findings.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { isRunnable } from '../../../model/tasks/tasks.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Target } from '../resolve-target.ts';
import { diskFindings } from './disk-findings.ts';
import { mtuFinding } from './overlay-findings.ts';

/**
 * The disk and MTU problems of the nodes that run the target's tasks. Here they are warnings: a task
 * may write nothing, and send only small packets.
 */
export function hostFindings(tx: ReadTx, target: Target): Finding[] {
  const tasks = tasksOf(tx, target).filter(isRunnable);
  return [...new Set(tasks.map(({ nodeId }) => nodeId))]
    .flatMap((id) => tx.get('node', id) ?? [])
    .flatMap((node) => [diskFindings(node).slice(0, 1), mtuFinding(tx, node) ?? []].flat())
    .map((finding) => ({ ...finding, severity: 'warning' }));
}

function tasksOf(tx: ReadTx, target: Target): readonly Task[] {
  if (target.type === 'task') return [target.task];
  if (target.type === 'stack') {
    const services = tx.find('service', { stack: target.name });
    return services.flatMap(({ id }) => tx.find('task', { serviceId: id }));
  }
  return target.type === 'service' ? tx.find('task', { serviceId: target.service.id }) : [];
}
