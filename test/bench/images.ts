/**
 * One large image for many nodes at once, pulled by the same request on each, with `image-exchange` and
 * without. Both times they are a swarm: what that does at rest takes a part of the CPUs that they share.
 * `npm run bench -- images -- [MEGABYTES] [MBIT/S, 0 for no limit] [NODES] [ROUNDS]`
 */
import { Api } from './support/api.ts';
import { image, Lab } from './support/lab.ts';
import { daemonPid } from './support/lab-swarm.ts';
import { cpuMs } from './support/processes.ts';
import { type Figure, print } from './support/report.ts';
import { timeUntil } from './support/swarm.ts';

const MB = 1024 * 1024;
const [megabytes = 300, mbit = 100, nodes = 8, rounds = 1] = process.argv.slice(2).map(Number);
const NAME = 'large';

const lab = await Lab.up({ workers: nodes - 1 });
try {
  const push = new URL('../support/lab/push-large-image.ts', import.meta.url).pathname;
  const registry = `http://${image('')}`.slice(0, -1);
  await client('node', '--import', 'tsx', push, registry, NAME, `${megabytes}`);
  if (mbit > 0) {
    const limit = ['tbf', 'rate', `${mbit}mbit`, 'burst', '256kb', 'latency', '100ms'];
    await client('tc', 'qdisc', 'replace', 'dev', 'br0', 'root', ...limit);
  }
  const alone: Pull[] = [];
  const together: Pull[] = [];
  for (let i = 0; i < rounds; i++) {
    for (const exchanges of i % 2 === 0 ? [true, false] : [false, true]) {
      await restartWith(`--image-exchange ${exchanges}`);
      (exchanges ? together : alone).push(await pull());
    }
  }
  const uplink = mbit > 0 ? `${mbit} Mbit/s` : 'no limit';
  print(`${megabytes} MB for ${nodes} nodes at once, uplink of the registry: ${uplink}`, [
    { name: 'with the exchange', figures: figures(together) },
    { name: 'each node alone', figures: figures(alone) },
  ]);
} finally {
  await lab.down();
}

async function client(...command: string[]): Promise<string> {
  const { code, stderr, stdout } = await lab.client(...command);
  if (code !== 0) throw new Error(`${command.join(' ')}: ${stderr}`);
  return stdout;
}

function onEach(action: (host: string) => Promise<unknown>): Promise<unknown> {
  return Promise.all(lab.hosts.map(action));
}

async function restartWith(flags: string): Promise<void> {
  process.env['SWARMD_FLAGS'] = flags;
  for (const host of lab.hosts) await lab.verb('restart', host);
  const isWell = async () => (await lab.trySwarmctl(lab.manager, 'network', 'doctor')).code === 0;
  await timeUntil('all nodes hear each other', isWell);
}

interface Pull {
  readonly seconds: number;
  /** How many times the registry sent the image. */
  readonly images: number;
  /** Of the daemons, for each. */
  readonly cpuSeconds: number;
}

/** All nodes at once, and none has it afterwards. */
async function pull(): Promise<Pull> {
  const usedSeconds = () => lab.hosts.reduce((sum, host) => sum + cpuMs(daemonPid(host)), 0) / 1000;
  const [startedAt, usedBefore] = [performance.now(), usedSeconds()];
  const sentBefore = await sentByRegistry();
  await onEach(pullAt);
  const seconds = (performance.now() - startedAt) / 1000;
  const cpuSeconds = (usedSeconds() - usedBefore) / nodes;
  const images = ((await sentByRegistry()) - sentBefore) / MB / megabytes;
  await onEach((host) => lab.swarmctl(host, 'rmi', image(NAME)));
  return { seconds, images, cpuSeconds };
}

/** By the API: commands of a lab are ended after five minutes. */
async function pullAt(host: string): Promise<void> {
  const api = new Api(lab.socket(host).replace('unix://', ''));
  await api.call('POST', `/images/create?fromImage=${image(NAME)}&tag=latest`);
  await api.call('GET', `/images/${image(NAME)}/json`);
  api.close();
}

function figures(pulls: readonly Pull[]): Figure[] {
  const row = (what: string, unit: string, of: keyof Pull, target?: string): Figure => ({
    what,
    unit,
    samples: pulls.map((each) => each[of]),
    better: 'lower',
    ...(target ? { target } : {}),
  });
  return [
    row('until all nodes have it', 's', 'seconds', mbit > 0 ? '≤ 0.3 ×' : '≤ 1 ×'),
    row('sent by the registry', 'images', 'images', mbit > 0 ? '≤ 1.3' : undefined),
    row('CPU time of a daemon', 's', 'cpuSeconds'),
  ];
}

async function sentByRegistry(): Promise<number> {
  const [link] = JSON.parse(await client('ip', '-s', '-j', 'link', 'show', 'br0')) as [
    { stats64: { tx: { bytes: number } } },
  ];
  return link.stats64.tx.bytes;
}
