/**
 * What the data plane costs, as ratios of one run: both families beside IPv4 alone, published ports beside a port of
 * the task's host, connections to a service beside those to its task, and the relay of the PROXY protocol beside a
 * port without. Two hosts and a client are namespaces with the real driver; gossip is in memory.
 *
 * "Direct" is a host-mode port of the node that has the task. A published port is asked there too, and at the other
 * node: from there packets go on to the first one, by VXLAN. The hosts share the CPUs of this machine, so that
 * the second way costs twice as much where nothing else is scarce. Between machines that is the wire: with `wires` each
 * host and the client send 1 Gbit/s at most.
 *
 * Services beyond the measured one are rows of a third node, as 10 or 10,000 services with a task each would be there.
 * Run: node --import tsx test/bench/mesh.ts [rounds] [services]
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { formatIp, parseIp } from '../../netdriver/base/ipv4.ts';
import { containerNetns } from '../../netdriver/base/names.ts';
import type { SandboxConfig } from '../../netdriver/base/types.ts';
import { EndpointRecord, GossipPort } from '../../proto/gen/swarm/gossip.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from '../unit/netdriver/support/builders.ts';
import { testGrant, testNodeId } from '../unit/netdriver/support/granted-driver.ts';
import { Laboratory, type TestHost } from '../unit/netdriver/support/hosts.ts';
import { ask, IMPATIENCE_MS } from '../unit/netdriver/support/sockets.ts';
import { type Figure, print } from './support/report.ts';
import { run } from './support/shell.ts';
import { timeUntil } from './support/swarm.ts';

const ROUNDS = Number(process.argv[2] ?? 7);
const SERVICES = [10, Number(process.argv[3] ?? 10_000)] as const;
/** Short ones, of which a median needs more. */
const TURNS = ROUNDS * 10;
const LOAD = new URL('support/tcp-load.ts', import.meta.url).pathname;
const WIRE = 'tbf rate 1gbit burst 256kb latency 20ms';
const PORT = { answer: 7000, swallow: 7001 } as const;
const HOST_PORT = 8201;
/** Added to a port where it is published with the PROXY protocol. */
const PROXIED = 1000;

const single = overlayNetwork('single', {
  subnets: [{ subnet: '10.1.0.0/16', gateway: '10.1.0.1', vni: 4097 }],
});
const ipv6 = { subnet: 'fd00:2::/64', gateway: 'fd00:2::1' };
const dual = overlayNetwork('dual', {
  subnets: [{ subnet: '10.2.0.0/24', gateway: '10.2.0.1', vni: 4098, ipv6 }],
});
const VIP = '10.1.0.2';
const TASK = { single: '10.1.0.20', dual: '10.2.0.20', ipv6: 'fd00:2::14' } as const;

const binding = { protocol: 'tcp', hostIp: '', containerPort: PORT.swallow } as const;
const task = sandboxConfig('task', { ports: [{ ...binding, hostPort: HOST_PORT }] });
const caller = sandboxConfig('caller');
const lab = new Laboratory(2);
const servers: ChildProcess[] = [];

const end = async () => {
  for (const server of servers) server.kill();
  await lab.remove();
};
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => end().finally(() => process.exit(130)));
}

try {
  await lab.start();
  const [near, far] = lab.hosts as [TestHost, TestHost];
  await wire(near, far);
  const from = netnsOf(near, caller);
  const to = netnsOf(far, task);
  process.env['SERVERS'] = `${await serve(to, 'answer')} ${await serve(to, 'swallow')}`;
  const show = (title: string, figures: Figure[]) => print(title, [{ name: 'swarm-ts', figures }]);
  show('Families', await families(from));
  show('Published ports', await published(near, far));
  show('PROXY protocol', await relayed(near));
  for (const count of SERVICES) {
    show(`${count.toLocaleString('en')} services`, await services(near, from, count));
  }
} finally {
  await end();
}

/** A task on `far`, and one that asks it on `near`. */
async function wire(near: TestHost, far: TestHost): Promise<void> {
  const balancer = attachment(single, '10.1.0.11/16');
  await near.driver.setNodeAttachments([attachment(ingressNetwork, '10.0.0.2/24'), balancer]);
  await far.driver.setNodeAttachments([attachment(ingressNetwork, '10.0.0.3/24')]);
  const ports = Object.values(PORT).flatMap((port) => [
    GossipPort.fromPartial({ publishedPort: port, targetPort: port }),
    GossipPort.fromPartial({ publishedPort: port + PROXIED, targetPort: port, proxyProtocol: 1 }),
  ]);
  const ingressPortsProxied = ports.filter(({ proxyProtocol }) => proxyProtocol);
  const service = { id: 'web', name: 'web' };
  const published = { ...service, ingressPorts: ports, ingressPortsProxied };
  await far.driver.createSandbox(task);
  for (const endpoint of [
    endpointConfig('task', ingressNetwork, '10.0.0.20/24', published),
    endpointConfig('task', single, `${TASK.single}/16`, { ...service, virtualIp: VIP }),
    endpointConfig('task', dual, `${TASK.dual}/24`),
  ]) {
    await far.driver.connect(task.containerId, endpoint);
  }
  await far.driver.enableService(task.containerId);
  await near.driver.createSandbox(caller);
  for (const endpoint of [
    endpointConfig('caller', single, '10.1.0.30/16'),
    endpointConfig('caller', dual, '10.2.0.30/24'),
  ]) {
    await near.driver.connect(caller.containerId, endpoint);
  }
}

async function families(from: string): Promise<Figure[]> {
  const targets = Object.values(TASK).map((ip) => `${ip}/${PORT.swallow}`);
  const rounds = await load(from, 'pour', ROUNDS, targets);
  const wired = await onWires(from, targets);
  return [
    figure('IPv4 alone, container to container', 'Gbit/s of CPU', column(rounds, 0)),
    ratio('both families: IPv4', rounds, 1, '≥ 98'),
    ratio('both families: IPv6', rounds, 2, '≥ 98'),
    ratio('both families: IPv4, wires', wired, 1, '≥ 98'),
    ratio('both families: IPv6, wires', wired, 2, '≥ 98'),
  ];
}

async function published(near: TestHost, far: TestHost): Promise<Figure[]> {
  const client = lab.client.netnsPath('');
  const targets = [
    `${far.ip}/${HOST_PORT}`,
    `${far.ip}/${PORT.swallow}`,
    `${near.ip}/${PORT.swallow}`,
  ];
  const free = await load(client, 'pour', ROUNDS, targets);
  const wired = await onWires(client, targets);
  return [
    figure('host-mode port', 'Gbit/s of CPU', column(free, 0)),
    ratio("published port at the task's node", free, 1, '≥ 95'),
    ratio('published port at another node', free, 2),
    figure('host-mode port, wires of 1 Gbit/s', 'Gbit/s', column(wired, 0)),
    ratio("published port at the task's node, wires", wired, 1, '≥ 95'),
    ratio('published port at another node, wires', wired, 2, '≥ 95'),
  ];
}

/** Gbit/s, while no machine sends faster than `WIRE`. */
async function onWires(from: string, targets: string[]): Promise<number[][]> {
  const ends = [lab.client, ...lab.hosts.map(({ kernel }) => kernel)].map((k) => k.netnsPath(''));
  const tc = (verb: string, ...qdisc: string[]) =>
    ends.map((end) =>
      run('nsenter', `--net=${end}`, 'tc', 'qdisc', verb, 'dev', 'up0', 'root', ...qdisc),
    );
  await Promise.all(tc('add', ...WIRE.split(' ')));
  const rounds = await load(from, 'stream', ROUNDS, targets);
  await Promise.all(tc('del'));
  return rounds;
}

async function relayed(near: TestHost): Promise<Figure[]> {
  const servers = process.env['SERVERS'];
  process.env['SERVERS'] = `${servers} ${process.pid}`; // The relay is here.
  const client = lab.client.netnsPath('');
  const both = (port: number) => [`${near.ip}/${port}`, `${near.ip}/${port + PROXIED}`];
  const poured = await load(client, 'pour', ROUNDS, both(PORT.swallow));
  const connected = await load(client, 'connect', TURNS, both(PORT.answer));
  process.env['SERVERS'] = servers;
  return [
    ratio('published port with the PROXY protocol, of one without: throughput', poured, 1),
    ratio('… connections', connected, 1),
  ];
}

/** Connections to the virtual address beside those to the task, with so many services there. */
async function services(near: TestHost, from: string, count: number): Promise<Figure[]> {
  announce(count);
  const balancer = `lb_${single.id.slice(0, 9)}`;
  const known = async () =>
    (await near.kernel.nftTable(balancer, 'ip swarm'))?.maps.get('backends');
  const polling = { pollMs: 1000, deadlineMs: 900_000 };
  await timeUntil(`${count} services are known`, async () => (await known()) === count, polling);
  const answers = () =>
    ask(near.kernel, containerNetns(caller.containerId), VIP, PORT.answer, IMPATIENCE_MS, '?');
  await timeUntil('the service answers', () =>
    answers().then(
      () => true,
      () => false,
    ),
  );
  const targets = [TASK.single, VIP].map((ip) => `${ip}/${PORT.answer}`);
  const rounds = await load(from, 'connect', TURNS, targets);
  const name = count.toLocaleString('en');
  return [
    figure(`connections to a task, ${name} services`, '/s of CPU', column(rounds, 0)),
    ratio(`connections to its service, ${name} services`, rounds, 1, '≥ 90'),
  ];
}

/** Rows of a third node, until there are `count` services with the measured one. */
function announce(count: number): void {
  const owner = testNodeId(3);
  const place = { networkId: single.id, owner };
  for (
    let i = lab.bus.rows(single.id, 'peers').filter((row) => row.owner === owner).length + 1;
    i < count;
    i++
  ) {
    const [ip, virtualIp] = ['10.1.128.0', '10.1.64.0'].map((base) => formatIp(parseIp(base) + i));
    const service = {
      id: `s${i}`,
      name: `s${i}`,
      virtualIp: virtualIp ?? '',
      taskName: `s${i}.1.t`,
    };
    const grant = testGrant(owner, single.id, ip ?? '', { taskId: `t${i}`, service });
    const value = EndpointRecord.encode(EndpointRecord.fromPartial({ grant })).finish();
    lab.bus.write({ ...place, table: 'endpoints', key: `e${i}`, value });
    lab.bus.write({ ...place, table: 'peers', key: `e${i}`, value: grant });
  }
}

/** Resolves with its process. */
async function serve(netns: string, role: 'answer' | 'swallow'): Promise<string> {
  const command = [process.execPath, '--import', 'tsx', LOAD, role, `${PORT[role]}`];
  const server = spawn('nsenter', [`--net=${netns}`, ...command], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  servers.push(server);
  await once(server.stdout, 'data');
  return `${server.pid}`;
}

async function load(
  netns: string,
  role: 'connect' | 'pour' | 'stream',
  rounds: number,
  targets: string[],
) {
  const command = [process.execPath, '--import', 'tsx', LOAD, role, `${rounds}`, ...targets];
  return JSON.parse(await run('nsenter', `--net=${netns}`, ...command)) as number[][];
}

function netnsOf({ kernel }: TestHost, { containerId }: SandboxConfig): string {
  return kernel.netnsPath(containerNetns(containerId));
}

function column(rounds: readonly number[][], index: number): number[] {
  return rounds.map((round) => round[index] ?? Number.NaN);
}

function figure(what: string, unit: string, samples: readonly number[], target?: string): Figure {
  return { what, unit, samples, better: 'higher', ...(target ? { target } : {}) };
}

/** Of what was measured first in the same round. */
function ratio(what: string, rounds: readonly number[][], index: number, target?: string): Figure {
  const ratios = rounds.map((round) => ((round[index] ?? 0) / (round[0] ?? 0)) * 100);
  return figure(what, '%', ratios, target);
}
