import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { GREETER, GREETER_PORT } from '../../faults/storm/greeter.ts';
import { lines, REGISTRY } from '../lab.ts';
import { Machine } from './machine.ts';

/** On which the service of formSwarm is published. */
export const PORT = 80;

/** Boots one machine for each of `names`, with the packages `debs` at hand, while `use` runs. */
export async function withMachines(
  { suite, names, debs }: { suite: string; names: readonly string[]; debs: readonly string[] },
  use: (machines: readonly Machine[]) => Promise<void>,
): Promise<void> {
  const machines = names.map(
    (name, index) => new Machine({ name, address: `192.168.77.${101 + index}`, suite }),
  );
  try {
    for (const machine of machines) {
      for (const deb of debs) machine.write(inMachine(deb), readFileSync(deb));
      await machine.boot();
    }
    await use(machines);
  } finally {
    for (const machine of machines) await machine.remove();
  }
}

/** Where machines have a package. */
export const inMachine = (deb: string) => `/root/${basename(deb)}`;

export async function install(machine: Machine, deb: string): Promise<void> {
  // The file of settings is changed here, and asked about when the package has another one.
  const keep = ['-o', 'Dpkg::Options::=--force-confold'];
  const flags = ['-y', '--no-install-recommends', '--reinstall', ...keep];
  await machine.run('apt-get', 'update');
  await machine.run('apt-get', 'install', ...flags, inMachine(deb));
}

/** After an installation: what machines of the lab need to be told. */
export async function configure(machine: Machine): Promise<void> {
  const setting = `insecure-registry: ["${REGISTRY}"]`;
  const append = 'printf "%s\\n" "$@" >>/etc/swarm/swarmd.yaml';
  await machine.run('sh', '-c', append, 'sh', setting);
  await machine.run('systemctl', 'restart', 'swarmd');
}

/** Makes a swarm of two, with a service that answers on both. */
export async function formSwarm(first: Machine, second: Machine): Promise<void> {
  for (const machine of [first, second]) await configure(machine);
  await first.run('swarmctl', 'init');
  await joinSwarm(second, first, 'worker');
  await createGreeters(first);
}

/** The service `web`, published on PORT. */
export async function createGreeters(manager: Machine): Promise<void> {
  const create = ['service', 'create', '--name', 'web', '--replicas', '4'];
  const publish = ['--publish', `${PORT}:${GREETER_PORT}`];
  const { folder, command } = GREETER;
  const mount = ['--mount', `type=bind,source=${folder},target=${folder},readonly`];
  await manager.run('swarmctl', ...create, ...publish, ...mount, GREETER.image, ...command);
}

export async function joinSwarm(
  machine: Machine,
  manager: Machine,
  role: 'worker' | 'manager',
): Promise<void> {
  const token = await manager.run('swarmctl', 'join-token', '-q', role);
  await machine.run('swarmctl', 'join', '--token', token, `${manager.address}:2377`);
}

/** The first processes of the containers. */
export async function processes(machine: Machine): Promise<string[]> {
  const ids = lines(await machine.run('swarmctl', 'ps', '-q')).sort();
  assert.ok(ids.length > 0);
  return lines(await machine.run('swarmctl', 'inspect', '-f', '{{.State.Pid}}', ...ids));
}
