import { SwarmError } from '../../common/errors.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { AttachmentController } from './attachment-controller.ts';
import {
  ContainerController,
  type ContainerControllerComponents,
} from './container/container-controller.ts';
import type { Controller } from './controller.ts';

export function controllerFor(components: ContainerControllerComponents, task: Task): Controller {
  const runtime = task.spec?.runtime;
  if (runtime?.$case === 'attachment') return new AttachmentController();
  if (runtime?.$case === 'container')
    return new ContainerController(components, { task, spec: runtime.container });
  throw new SwarmError(
    'SWM_NOT_IMPLEMENTED',
    `task ${task.id} has runtime ${runtime?.$case ?? 'none'}; this node only runs containers`,
  );
}
