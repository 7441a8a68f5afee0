/**
 * From `service create` to the last task running: 10 tasks on 3 hosts, then 30 more, and the CPU time
 * that each task costs. Bare containerd is the floor. Arguments: [rounds]
 */
import type { Round } from './support/alternate.ts';
import { bareContainerd } from './support/bare-containerd.ts';
import { compare, type Reference } from './support/compare.ts';
import { argumentsOf, childrenOf, cpuMs, machineCpuMs } from './support/processes.ts';
import type { Figure } from './support/report.ts';
import {
  noContainers,
  runningTasks,
  type SwarmUnderTest,
  serviceBody,
  timeUntil,
} from './support/swarm.ts';

const ROUNDS = Number(process.argv[2] ?? 5);
const FIRST = 10;
const ALL = 40;
const NETWORK = 'bench';
/** Listing the tasks costs the manager CPU time, which counts against the tasks. */
const POLL_MS = 50;

await compare({
  title: 'Tasks to running, 3 hosts',
  managers: 1,
  rounds: ROUNDS,
  prepare,
  references: [upFloor],
});

async function upFloor(): Promise<Reference> {
  const floor = await bareContainerd();
  await floor.round(0); // Warm-up.
  return floor;
}

async function prepare(swarm: SwarmUnderTest): Promise<Round> {
  const api = swarm.api(swarm.hosts[0] as string);
  await api.call('POST', '/networks/create', { Name: NETWORK, Driver: 'overlay' });
  await measure(swarm, 'warm-up', NETWORK); // Pulls the image and compiles the code.
  return async (index) => [
    ...(await measure(swarm, `plain${index}`, undefined)),
    ...(await measure(swarm, `overlay${index}`, NETWORK)),
  ];
}

async function measure(
  swarm: SwarmUnderTest,
  name: string,
  network: string | undefined,
): Promise<Figure[]> {
  const api = swarm.api(swarm.hosts[0] as string);
  const command = ['sleep', '1d'];
  const body = (replicas: number) => serviceBody(swarm.image, { name, replicas, command, network });
  const running = (count: number) =>
    timeUntil(`${count} tasks run`, async () => (await runningTasks(api, name)).length === count, {
      pollMs: POLL_MS,
    });
  const daemons = swarm.hosts.map((host) => swarm.daemonPid(host));
  const before = { daemons: daemonsCpuMs(daemons), machine: machineCpuMs() };

  const start = performance.now();
  const { ID } = await api.call<{ ID: string }>('POST', '/services/create', body(FIRST));
  await running(FIRST);
  const first = performance.now() - start;

  const service = await api.call<{ Version: { Index: number } }>('GET', `/services/${ID}`);
  const restart = performance.now();
  await api.call('POST', `/services/${ID}/update?version=${service.Version.Index}`, body(ALL));
  await running(ALL);
  const more = performance.now() - restart;

  const figure = (what: string, value: number, target?: string): Figure => {
    const where = network ? ', on an overlay' : '';
    return { what: `${what}${where}`, unit: 'ms', samples: [value], better: 'lower', target };
  };
  const figures = [
    figure(`0 to ${FIRST} tasks`, first, '< Docker'),
    figure(`${FIRST} to ${ALL} tasks`, more, '< Docker'),
    figure('daemon CPU per task', (daemonsCpuMs(daemons) - before.daemons) / ALL),
    figure('machine CPU per task', (machineCpuMs() - before.machine) / ALL),
  ];
  await api.call('DELETE', `/services/${ID}`);
  await timeUntil('all containers are gone', () => noContainers(swarm), { pollMs: POLL_MS });
  return figures;
}

/** Of the daemons and their helper processes, without containerd. */
function daemonsCpuMs(daemons: readonly number[]): number {
  const isHelper = (pid: number) => !argumentsOf(pid)[0]?.endsWith('containerd');
  const pids = daemons.flatMap((pid) => [pid, ...childrenOf(pid).filter(isHelper)]);
  return pids.reduce((sum, pid) => sum + cpuMsIfAlive(pid), 0);
}

function cpuMsIfAlive(pid: number): number {
  try {
    return cpuMs(pid);
  } catch {
    return 0; // A helper that has exited counts for its parent.
  }
}
