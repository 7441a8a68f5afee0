import type { Api } from '../support/api.ts';
import { image } from '../support/lab.ts';

export const TASKS_PER_NODE = 30;
/** Has one replica per node and a published port. */
export const FRONTEND = 'frontend';

const WAVES = 10;

interface ServiceShape {
  readonly name: string;
  /** A global service has none. */
  readonly replicas?: number;
  readonly network?: string;
  readonly port?: number;
  readonly version?: number;
}

/** The services of one application, of which there is one per ten nodes. */
const APPLICATION = {
  plain: [100, 60],
  /** With their VIPs and their nodes' load balancers, these fill a /24. */
  onOverlay: [50, 20, 20, 10, 10, 5, 3, 2],
};

/**
 * Creates `TASKS_PER_NODE` tasks per node: a global service and the frontend, then the applications in
 * waves. The agents share the CPUs, and with the backlog of all tasks their own calls would time out, so a
 * wave waits for half of the one before. `started` resolves when so many tasks have started.
 */
export async function deploy(
  api: Api,
  nodes: number,
  started: (tasks: number) => Promise<void>,
): Promise<void> {
  await createService(api, { name: 'monitor' });
  await createService(api, frontend(nodes, 1));
  const pending = Array.from({ length: nodes / 10 }, (_, i) => i);
  let [before, created] = [0, 2 * nodes];
  for (const size = Math.ceil(pending.length / WAVES); pending.length > 0; ) {
    await started((before + created) / 2);
    const wave = pending.splice(0, size);
    await Promise.all(wave.map((number) => createApplication(api, number)));
    [before, created] = [created, created + wave.length * 10 * (TASKS_PER_NODE - 2)];
  }
}

async function createApplication(api: Api, number: number): Promise<void> {
  const network = `app${number}`;
  await api.call('POST', '/networks/create', { Name: network, Driver: 'overlay' });
  const shapes = [
    ...APPLICATION.plain.map((replicas, i) => ({ name: `${network}-worker${i}`, replicas })),
    ...APPLICATION.onOverlay.map((replicas, i) => ({
      name: `${network}-server${i}`,
      replicas,
      network,
      ...(i === 1 && { port: 10_000 + number }),
    })),
  ];
  await Promise.all(shapes.map((shape) => createService(api, shape)));
}

export async function createService(api: Api, shape: ServiceShape): Promise<void> {
  await api.call('POST', '/services/create', specOf(shape));
}

/** Starts a rolling update of the frontend, a tenth of its tasks at a time. */
export async function updateFrontend(api: Api, nodes: number): Promise<void> {
  const path = `/services/${FRONTEND}`;
  const { Version } = await api.call<{ Version: { Index: number } }>('GET', path);
  await api.call('POST', `${path}/update?version=${Version.Index}`, specOf(frontend(nodes, 2)));
}

function frontend(nodes: number, version: number): ServiceShape {
  return { name: FRONTEND, replicas: nodes, port: 8080, version };
}

function specOf({ name, replicas, network, port, version = 1 }: ServiceShape): unknown {
  return {
    Name: name,
    Labels: { team: 'bench' },
    TaskTemplate: {
      ContainerSpec: {
        Image: `${image(name)}:${version}`,
        Args: ['serve', '--port', '8080'],
        Env: ['LOG_LEVEL=info', `DATABASE_URL=postgres://db.example.com/${name}`],
      },
      Resources: { Reservations: { NanoCPUs: 1e8, MemoryBytes: 2 ** 27 } },
      // The managers have a real container runtime.
      Placement: { Constraints: ['node.role==worker'] },
      Networks: network ? [{ Target: network }] : [],
    },
    Mode: replicas === undefined ? { Global: {} } : { Replicated: { Replicas: replicas } },
    UpdateConfig: { Parallelism: Math.ceil((replicas ?? 1) / 10), Monitor: 1e6 },
    EndpointSpec: { Ports: port ? [{ PublishedPort: port, TargetPort: 8080 }] : [] },
  };
}
