import { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { type ApiBench, apiBench } from './bench.ts';

const REPLICAS = 30;

/** An API whose store has `count` running tasks. Every second service is on an overlay. */
export async function apiWithTasks(count: number): Promise<ApiBench> {
  const bench = await apiBench();
  const tasks = Array.from({ length: count / REPLICAS }, (_, service) => tasksOf(service)).flat();
  await bench.control.store.batch(tasks, (tx, task) => tx.create('task', task));
  return bench;
}

/** They share their spec, as in a manager's store. */
function tasksOf(service: number): Task[] {
  const name = `service${service}`;
  const meta = { version: { index: 1 }, createdAt: new Date(1_000), updatedAt: new Date(2_000) };
  const network = {
    id: name,
    meta,
    spec: { annotations: { name }, driverConfig: { name: 'overlay' } },
    driverState: { name: 'overlay', options: { vxlanid_list: '4097' } },
    ipam: {
      driver: { name: 'default' },
      configs: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1' }],
    },
  };
  const container = { image: `${name}:1`, args: ['serve'], env: ['LOG_LEVEL=info'] };
  const template = Task.fromPartial({
    serviceId: name,
    serviceAnnotations: { name },
    desiredState: TaskState.RUNNING,
    spec: {
      runtime: { $case: 'container', container },
      resources: { reservations: { nanoCpus: 1e8, memoryBytes: 2 ** 27 } },
      placement: { constraints: ['node.role==worker'] },
    },
    networks: service % 2 ? [{ network }] : [],
  });
  return Array.from({ length: REPLICAS }, (_, at) => {
    const id = `${name}.${at}`.padEnd(25, 'x');
    const status = {
      state: TaskState.RUNNING,
      message: 'started',
      timestamp: new Date(1_000 + at),
      container: { containerId: id.padEnd(64, '0'), pid: 1_000 + at },
    };
    return {
      ...template,
      id,
      slot: at + 1,
      nodeId: `node${at}`,
      status: Task.fromPartial({ status }).status,
      networks: template.networks.map((one) => ({ ...one, addresses: [`10.0.1.${at + 2}/24`] })),
    };
  });
}
