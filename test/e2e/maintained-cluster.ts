import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lines } from './lab.ts';
import { type BareHosts, trustedImage } from './package/bare-hosts.ts';
import type { Laptop } from './package/laptop.ts';
import type { Machine } from './package/machine.ts';
import { cluster, start } from './provisioning.ts';

export const BUSYBOX = trustedImage('busybox');
export const VOLUME = '/var/lib/swarm/volumes/shop_db';
/** `db` logs its starts and clean stops in its volume. */
const COMPOSE = `
services:
  web:
    image: ${BUSYBOX}
    init: true
    command: [sh, -c, 'mkdir /www; echo hello >/www/index.html; exec httpd -f -p 8000 -h /www']
    ports: ['8080:8000']
    x-routes: [shop.test:8000]
    deploy: {replicas: 3, update_config: {monitor: 1s}}
  db:
    image: ${BUSYBOX}
    command: [sh, -c, 'trap "sleep 1; echo stop >>/data/log; exit" TERM; echo start >>/data/log; sleep 9999 & wait']
    volumes: ['db:/data']
  agent:
    image: ${BUSYBOX}
    init: true
    command: [sleep, '9999']
    volumes: ['agent:/state']
    deploy: {mode: global}
volumes:
  agent:
  db:
    x-standby: {every: 1m}
`;

/** Makes three bare hosts the locked cluster `prod`, with a stack whose database is on vm1. */
export async function createShopCluster(laptop: Laptop): Promise<void> {
  const ctl = (words: string) => laptop.run('swarmctl', ...words.split(' '));
  laptop.write('shop/compose.yaml', COMPOSE);
  laptop.cwd = join(laptop.home, 'shop');
  await cluster(laptop, 'create --name prod root@vm1 admin@vm2 root@vm3');
  // The first copy of a volume decides where its task runs.
  await ctl('volume create --label com.docker.stack.namespace=shop shop_db');
  await ctl('stack deploy');
  await ctl('swarm update --autolock');
}

/** Commands and queries for that cluster. `hosts` is called late, so a suite can take them before its lab is up. */
export function shopCommands(hosts: () => Pick<BareHosts, 'laptop' | 'machines'>) {
  const ctl = (words: string) => hosts().laptop.run('swarmctl', ...words.split(' '));
  const nodesOf = async (service: string) =>
    lines(await ctl(`service ps -f desired-state=running --format {{.Node}} ${service}`)).sort();
  return {
    ctl,
    nodesOf,
    background: (words: string) =>
      start(hosts().laptop, ['swarmctl', 'cluster', ...words.split(' ')]),
    async dbHost(): Promise<Machine> {
      const [name] = await nodesOf('shop_db');
      return hosts().machines.find((machine) => machine.name === name) as Machine;
    },
    dbLog: (machine: Machine) => readFileSync(machine.file(`${VOLUME}/_data/log`), 'utf8'),
    nodeStates: () => ctl('node ls --format {{.Hostname}}:{{.Status}}:{{.Availability}}'),
  };
}
