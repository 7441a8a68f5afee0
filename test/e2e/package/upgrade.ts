import assert from 'node:assert/strict';
import { converges, image, lines } from '../lab.ts';
import {
  configure,
  formSwarm,
  install,
  joinSwarm,
  processes,
  withMachines,
} from './installation.ts';
import type { Machine } from './machine.ts';
import { ask, Requests } from './requests.ts';

const SUITE = 'bookworm';
const NAMES = ['first', 'second', 'guest'];

/**
 * Upgrades a manager and a worker from the package `old` to `deb`, one after the other, while clients ask a
 * service through both: each must be answered, and no container may be another one. Before and between, a
 * guest comes that has the other release than the manager.
 */
export async function upgrade(old: string, deb: string): Promise<void> {
  const step = (what: string) => console.log(`${new Date().toISOString()} upgrade: ${what}`);
  await withMachines({ suite: SUITE, names: NAMES, debs: [old, deb] }, async (machines) => {
    const [first, second, guest] = machines as [Machine, Machine, Machine];
    const hosts = [first, second] as const;
    await Promise.all(hosts.map((machine) => install(machine, old)));
    await formSwarm(first, second);
    await converges(() => Promise.all(hosts.map((machine) => ask(machine))));
    const before = await Promise.all(hosts.map(processes));
    step(`${await versionOf(first)} runs a service`);
    // A lost SYN is retransmitted after a second.
    const requests = new Requests(hosts, { lateMs: 1_000 });
    await install(guest, deb);
    await visit(guest, first);
    step('a newer node works with older ones');
    await install(first, deb);
    step(`the manager has ${await versionOf(first)}`);
    await install(guest, old);
    await visit(guest, first);
    step('an older node works with a newer manager');
    await install(second, deb);
    step(`the worker has ${await versionOf(second)}`);
    await converges(async () => {
      const states = await first.run('swarmctl', 'node', 'ls', '--format', '{{.Status}}');
      assert.deepEqual(lines(states), ['Ready', 'Ready']);
    });
    const answered = await requests.stop();
    assert.deepEqual(await Promise.all(hosts.map(processes)), before);
    step(`all ${answered} requests were answered, and the containers are those of before`);
  });
}

const versionOf = (machine: Machine) => machine.run('dpkg-query', '--show', 'swarm-ts');

/** Joins as a manager, has a service on all nodes, changes it, and leaves without a trace. */
async function visit(guest: Machine, host: Machine): Promise<void> {
  await configure(guest);
  await joinSwarm(guest, host, 'manager');
  await converges(() => ask(guest));
  const say = ['sh', '-c', 'trap "exit 0" TERM; while echo $WORD; do sleep 1; done'];
  const create = ['service', 'create', '--name', 'talk', '--mode', 'global', '--env', 'WORD=hello'];
  await guest.run('swarmctl', ...create, image('busybox'), ...say);
  await host.run('swarmctl', 'service', 'update', '--env-add', 'WORD=goodbye', 'talk');
  for (const machine of [guest, host]) {
    await converges(async () => {
      const logs = await machine.run('swarmctl', 'service', 'logs', 'talk');
      const speakers = lines(logs).filter((line) => line.endsWith('goodbye'));
      assert.equal(new Set(speakers.map((line) => line.split(' ')[0])).size, NAMES.length, logs);
    });
    const [id = ''] = lines(await machine.run('swarmctl', 'ps', '-q', '--filter', 'name=talk'));
    assert.equal(await machine.run('swarmctl', 'exec', id, 'sh', '-c', 'echo $WORD'), 'goodbye');
  }
  await host.run('swarmctl', 'service', 'rm', 'talk');
  await host.run('swarmctl', 'node', 'demote', guest.name);
  await converges(() => guest.run('swarmctl', 'leave'));
  await converges(() => host.run('swarmctl', 'node', 'rm', guest.name));
  await guest.run('apt-get', 'purge', '-y', 'swarm-ts');
}
