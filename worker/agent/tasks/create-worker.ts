import { SwarmError } from '../../../common/base/errors.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { AgentComponents } from '../components.ts';
import {
  ContainerController,
  type ContainerControllerComponents,
} from '../container/container-controller.ts';
import { ReservedDevices } from '../container/devices.ts';
import { ImagePuller } from '../container/image-puller.ts';
import { PortPoller } from '../container/readiness/port-poller.ts';
import { SecondWriters } from '../container/second-writers.ts';
import { sweepContainers } from '../container/sweep.ts';
import { TaskVolumes } from '../container/task-volumes.ts';
import type { Controller } from '../controller.ts';
import type { Reporter } from '../reports/reporter.ts';
import type { VolumeReporter } from '../reports/volume-reporter.ts';
import { AttachmentController } from './attachment-controller.ts';
import { Worker } from './worker.ts';

interface Components extends AgentComponents {
  readonly reporter: Reporter;
  readonly volumeReporter: VolumeReporter;
  readonly node: ContainerControllerComponents['node'];
}

/** Builds the worker, and the parts that the controllers of its tasks share. */
export function createWorker({ reporter, volumeReporter, ...components }: Components): Worker {
  const { clock, db, engine, logger } = components;
  const assignedTask = (id: string) => worker.task(id);
  const volumes = new TaskVolumes({
    ...components,
    assignedTask,
    reported: (signal) => volumeReporter.committed(signal),
  });
  const worker: Worker = new Worker({
    db,
    clock,
    logger,
    controllerFor: (task) => controllerFor(shared, task),
    report: (taskId, status) => reporter.add(taskId, status),
    recover: (tasks) => volumes.recover(tasks),
    sweep: (keep) => sweepContainers({ engine, logger }, keep),
  });
  const shared: ContainerControllerComponents = {
    ...components,
    puller: new ImagePuller({ images: engine.images, clock, logger }),
    devices: new ReservedDevices(engine),
    poller: new PortPoller(clock),
    dependencies: worker.assigned,
    volumes,
    secondWriters: new SecondWriters({ engine, clock, assignedTask }),
  };
  return worker;
}

function controllerFor(components: ContainerControllerComponents, task: Task): Controller {
  const runtime = task.spec?.runtime;
  if (runtime?.$case === 'attachment') return new AttachmentController();
  if (runtime?.$case === 'container')
    return new ContainerController(components, { task, spec: runtime.container });
  throw new SwarmError(
    'SWM_NOT_IMPLEMENTED',
    `task ${task.id} has runtime ${runtime?.$case ?? 'none'}; this node only runs containers`,
  );
}
