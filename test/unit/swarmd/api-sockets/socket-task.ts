import { type DeepPartial, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';

export function socketContainer(value: string) {
  return { labels: { 'swarm.container.api-socket': value }, enabledOptions: ['api-socket'] };
}

/** The running task `task` on `node`, with `value` as its option `api-socket`. */
export function socketTask(value: string, more: DeepPartial<Task> = {}): Task {
  return Task.fromPartial({
    id: 'task',
    nodeId: 'node',
    serviceAnnotations: { name: 'proxy' },
    desiredState: TaskState.RUNNING,
    status: { state: TaskState.RUNNING },
    spec: { runtime: { $case: 'container', container: socketContainer(value) } },
    ...more,
  });
}
