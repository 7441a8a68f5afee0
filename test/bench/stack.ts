/** `stack deploy` of 20 services with each system's own CLI, and how planning grows from 50 to 500 services. */
import { ProjectDirectory } from '../support/project-directory.ts';
import type { Round } from './support/alternate.ts';
import { compare } from './support/compare.ts';
import type { Figure } from './support/report.ts';
import { run } from './support/shell.ts';
import { noContainers, type SwarmUnderTest, type Task, timeUntil } from './support/swarm.ts';

const ROUNDS = Number(process.argv[2] ?? 5);
const SERVICES = 20;
const [FEW, MANY] = [50, 500];
const project = new ProjectDirectory();

try {
  await compare({ title: 'Stack deploy, 3 hosts', managers: 1, rounds: ROUNDS, prepare });
} finally {
  project.remove();
}

async function prepare(swarm: SwarmUnderTest): Promise<Round> {
  await round(swarm, 'warm-up'); // Pulls the image and compiles the code.
  return async (index) => {
    const { first, again } = await round(swarm, `round${index}`);
    return [
      time(`${SERVICES} services, first deploy to all running`, first),
      time(`${SERVICES} services, unchanged redeploy`, again),
      ...(swarm.isDocker ? [] : await measurePlanning(swarm)),
    ];
  };
}

/** Neither CLI waits or asks a registry, so both do the same work and one observer times both. */
async function round(
  swarm: SwarmUnderTest,
  name: string,
): Promise<{ first: number; again: number }> {
  const api = swarm.api(swarm.hosts[0] as string);
  writeProject(swarm, SERVICES);
  const deploy = () =>
    stack(swarm, 'deploy', '-c', project.file, '--resolve-image', 'never', ...detach(swarm), name);
  const filters = encodeURIComponent(
    JSON.stringify({ label: [`com.docker.stack.namespace=${name}`] }),
  );
  const allRun = async () => {
    const tasks = await api.call<Task[]>('GET', `/tasks?filters=${filters}`);
    return tasks.filter(({ Status }) => Status.State === 'running').length === SERVICES;
  };
  const first = await timed(async () => {
    await deploy();
    await timeUntil('all services run', allRun, { pollMs: 50 });
  });
  const again = await timed(deploy);
  // Docker can fail to remove the network while its tasks are stopping; each round has its own.
  await stack(swarm, 'rm', name).catch((error: unknown) => {
    if (!swarm.isDocker) throw error;
  });
  await timeUntil('all containers are gone', () => noContainers(swarm));
  return { first, again };
}

async function measurePlanning(swarm: SwarmUnderTest): Promise<Figure[]> {
  const plan = async (services: number) => {
    writeProject(swarm, services);
    const dryRun = () =>
      stack(swarm, 'deploy', '-c', project.file, '--resolve-image', 'never', '--dry-run', 'plan');
    await dryRun();
    return timed(dryRun);
  };
  const [one, few, many] = [await plan(1), await plan(FEW), await plan(MANY)];
  // Without the CLI's start, which would hide a quadratic term.
  const growth = (many - one) / (few - one);
  return [
    time(`load and plan ${FEW} services`, few),
    time(`load and plan ${MANY} services`, many),
    { ...time(`growth from ${FEW} to ${MANY}`, growth), unit: '×', target: `≤ ${MANY / FEW}` },
  ];
}

function writeProject({ image }: SwarmUnderTest, count: number): void {
  const service = (i: number) => [
    `  service${i}:`,
    `    image: ${image}`,
    '    command: [sleep, 1d]',
    '    stop_signal: SIGKILL',
    `    environment: {INDEX: "${i}"}`,
  ];
  const services = Array.from({ length: count }, (_, i) => service(i)).flat();
  // The default /24 has too few addresses for 500 services.
  const subnet =
    count > SERVICES ? ['networks: {default: {ipam: {config: [{subnet: 10.99.0.0/16}]}}}'] : [];
  project.write(
    'compose.yaml',
    ['version: "3.8"', ...subnet, 'services:', ...services, ''].join('\n'),
  );
}

function stack(swarm: SwarmUnderTest, ...args: string[]): Promise<string> {
  const host = ['-H', `unix://${swarm.api(swarm.hosts[0] as string).socketPath}`];
  const [program = '', ...first] = swarm.cli;
  return run(program, ...first, ...host, 'stack', ...args);
}

/** Docker detaches by default, and its older CLIs lack the flag. */
function detach(swarm: SwarmUnderTest): string[] {
  return swarm.isDocker ? [] : ['--detach'];
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await action();
  return performance.now() - start;
}

function time(what: string, ms: number): Figure {
  return { what, unit: 'ms', samples: [ms], better: 'lower' };
}
