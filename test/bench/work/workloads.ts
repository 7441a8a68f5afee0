/** What the `work` bench and the budgets count, in a swarm of three managers. */
import { findProcesses } from '../support/processes.ts';
import {
  noContainers,
  runningTasks,
  type SwarmUnderTest,
  serviceBody,
  timeUntil,
  uniqueSleep,
} from '../support/swarm.ts';
import { type Counts, workOf, workOfCommand } from './meter.ts';

export interface Writes {
  readonly host: string;
  readonly clients: number;
  readonly count: number;
}

const DATA = Buffer.alloc(256, 'a').toString('base64');
let names = 0;
const newName = () => `work-${`${++names}`.padStart(6, '0')}`;

/** The work of all daemons per created config. */
export function write(swarm: SwarmUnderTest, { host, clients, count }: Writes): Promise<Counts> {
  let remaining = count;
  const client = async () => {
    while (remaining-- > 0) {
      await swarm.api(host).call('POST', '/configs/create', { Name: newName(), Data: DATA });
    }
  };
  const all = () => Promise.all(Array.from({ length: clients }, client));
  return workOf(swarm, { units: count }, all);
}

/** The work of all daemons per task of a new service, which is removed afterwards. */
export async function startTasks(
  swarm: SwarmUnderTest,
  replicas: number,
  network?: string,
): Promise<Counts> {
  const api = swarm.api(swarm.hosts[0] as string);
  const [name, command] = [newName(), [...uniqueSleep(), `${process.pid}`]];
  const body = serviceBody(swarm.image, { name, replicas, command, network });
  const processes = () => findProcesses((args) => `${args}` === `${command}`).length;
  const isRunning = async () => (await runningTasks(api, name)).length === replicas;
  const counts = await workOf(swarm, { units: replicas }, async () => {
    await api.call('POST', '/services/create', body);
    // Asking the manager is work too, and a slow machine would ask more often.
    await timeUntil('the processes run', async () => processes() === replicas, { pollMs: 200 });
    await timeUntil('the tasks run', isRunning, { pollMs: 200 });
  });
  await api.call('DELETE', `/services/${name}`);
  const isGone = async () => {
    const tasks = await api.call<unknown[]>('GET', '/tasks');
    return tasks.length === 0 && (await noContainers(swarm));
  };
  await timeUntil('the tasks are gone', isGone, { pollMs: 200 });
  return counts;
}

/** The work of `swarmctl` itself, once its code cache is filled. */
export async function runCommand(swarm: SwarmUnderTest, ...args: string[]): Promise<Counts> {
  const { socketPath } = swarm.api(swarm.hosts[0] as string);
  const command = [...swarm.cli, '-H', `unix://${socketPath}`, ...args];
  await workOfCommand(command);
  return workOfCommand(command);
}
