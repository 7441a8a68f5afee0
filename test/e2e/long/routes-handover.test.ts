// @covers manager/edge/handovers netdriver/ingress

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import type { Conversation } from '../conversation.ts';
import { converges, image, Lab, noLab } from '../lab.ts';

/** For each line of input, prints the responses since the previous one, by path. It verifies certificates. */
const CLIENT = `
  const [ca, ...hosts] = process.argv.slice(1);
  let seen = new Set();
  const get = (host, path) => new Promise((resolve) => {
    const options = { host, path, ca, servername: 'shop.test', headers: { host: 'shop.test' }, agent: false };
    require('https').get(options, async (response) => {
      const body = await require('stream/consumers').text(response).catch(String);
      resolve(response.statusCode === 200 ? body.trim() : 'status ' + response.statusCode);
    }).on('error', (error) => resolve(String(error)));
  }).then((outcome) => seen.add(path + ' ' + outcome));
  const round = () => Promise.all(hosts.flatMap((host) => ['/', '/api/'].map((path) => get(host, path))));
  const loop = () => round().then(() => setTimeout(loop, 100));
  loop();
  require('readline').createInterface({ input: process.stdin })
    .on('line', () => round().then(() => { console.log(JSON.stringify([...seen].sort())); seen = new Set(); }))
    .on('close', () => process.exit());`;

let lab: Lab;
let client: Conversation | undefined;

const swarmctl = (line: string): Promise<string> => lab.swarmctl(lab.manager, ...line.split(' '));
const inspect = async (name: string) => JSON.parse(await swarmctl(`service inspect ${name}`))[0];
const taskIds = (name: string) => swarmctl(`service ps -q --filter desired-state=running ${name}`);

/** Answers `text` on `/` and `/api/`, after `delay` seconds. */
function site(text: string, more: object, delay = 0): object {
  const script = `sleep ${delay}; mkdir -p /www/api; echo ${text} | tee /www/index.html > /www/api/index.html; exec httpd -f -p 8000 -h /www`;
  return { image: image('busybox'), init: true, command: ['sh', '-c', script], ...more };
}

/** Resolves with the file's path on the manager. */
async function compose(services: object, more: object = {}): Promise<string> {
  await writeFile(lab.file(lab.manager, 'run/stack.yaml'), JSON.stringify({ services, ...more }));
  return '/run/stack.yaml';
}

async function deploy(stack: string, services: object, ...flags: string[]) {
  const file = await compose(services);
  return lab.trySwarmctl(lab.manager, 'stack', 'deploy', '-c', file, ...flags, stack);
}

async function deployed(...args: Parameters<typeof deploy>): Promise<string> {
  const { code, stdout, stderr } = await deploy(...args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

async function responses(): Promise<string[]> {
  const reports = (): string[] => client?.output.split('\n').slice(0, -1) ?? [];
  const count = reports().length;
  client?.send('\n');
  return JSON.parse(await converges(async () => reports()[count] ?? assert.fail('no report')));
}

/** No request has failed, and new ones get `root` and `api`. */
async function assertServed(root: string, api = root): Promise<void> {
  const failures = (await responses()).filter((line) => !/^\S+ [a-z]+$/.test(line));
  assert.deepEqual(failures, []);
  assert.deepEqual(await responses(), [`/ ${root}`, `/api/ ${api}`]);
}

const ROUTED = { 'x-routes': ['shop.test:8000'] };

describe('routes that move', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ workers: 1 });
    await deployed('old', { web: site('old', ROUTED) });
    const addresses = lab.hosts.map((host) => lab.address(host));
    const ca = await swarmctl('cert root');
    client = lab.talkAsClient(process.execPath, '-e', CLIENT, '--', ca, ...addresses);
    await assertServed('old');
  });
  after(async () => {
    client?.end();
    await client?.ended().finally(() => lab?.down());
  });

  test('a renamed service takes over from its pruned predecessor', async () => {
    await deployed('old', { site: site('renamed', ROUTED) }, '--prune');
    await assertServed('renamed');
  });

  test('a successor that fails leaves the holder serving', async () => {
    const broken = { web: { ...site('new', ROUTED), command: ['false'] } };
    assert.match((await deploy('new', broken)).stderr, /--take-routes/);
    assert.equal((await deploy('new', broken, '--take-routes')).code, 1);
    await assertServed('renamed');
    await swarmctl('stack rm new');
  });

  test('another stack takes the host, with its certificate', async () => {
    const certificate = () => swarmctl('cert ls --format {{.Serial}}');
    const [serial, tasks] = [await certificate(), await taskIds('old_site')];
    const output = await deployed('new', { web: site('new', ROUTED, 3) }, '--take-routes');
    assert.match(output, /x-routes: shop.test moves from old_site to new_web/);
    await assertServed('new');
    assert.deepEqual([await certificate(), await taskIds('old_site')], [serial, tasks]);
    assert.match(await swarmctl('audit'), /takes route shop.test from service old_site/);
    await swarmctl('stack rollback old');
    await swarmctl('stack rm old');
    await assertServed('new');
  });

  test('the shorter prefix serves a new route until its task listens', async () => {
    await deployed('api', { web: site('api', { 'x-routes': ['shop.test/api:8000'] }, 4) });
    await assertServed('new', 'api');
    await swarmctl('stack rm api');
    await assertServed('new');
  });

  test('service commands take a route, and report a successor that answers with errors', async () => {
    const route = 'shop.test/api:8000';
    const serve =
      'mkdir -p /www/api; echo first > /www/api/index.html; exec httpd -f -p 8000 -h /www';
    const create = (flags: string, options = '') => {
      const line = `service create -q --init --route ${route}${options} ${flags} ${image('busybox')} sh -c`;
      return lab.trySwarmctl(lab.manager, ...line.split(' '), serve);
    };
    assert.equal((await create('--name first')).code, 0);
    const flags = '--name second --take-routes --update-response-timeout 2s';
    const failed = await create(flags, ',protocol=h2c');
    assert.match(failed.stderr, /first serves it until the handover: .* got no /);
    await assertServed('new', 'first');
    await swarmctl('service rm second');
    await swarmctl(`service update --take-routes --route-add ${route} new_web`);
    await assertServed('new');
    await swarmctl('service rm first');
  });

  test('docker stack deploy keeps the x- keys, and drops a label that the file drops', async () => {
    const services = (labels: object) => ({
      web: site('new', { ...ROUTED, 'x-canary': { steps: [50] }, deploy: { labels } }, 3),
      job: {
        image: image('busybox'),
        command: ['true'],
        volumes: ['data:/data'],
        'x-swarm': { cron: '0 0 1 1 *', dns_include_unready: true },
      },
    });
    const volumes = { data: { 'x-swarm': { policy: 'any' } } };
    const docker = async (labels: object) => {
      const file = await compose(services(labels), { volumes });
      const args = ['stack', 'deploy', '-d', '-c', file, 'new'];
      return lab.exec(lab.manager, 'sh', '-c', 'docker "$@" 2>&1', '-', ...args);
    };
    const file = await compose(services({ 'swarm.rebalance': 'auto' }), { volumes });
    await swarmctl(`stack deploy -c ${file} new`);
    const [job, tasks] = [(await inspect('new_job')).Spec, await taskIds('new_web')];
    assert.match(
      await docker({}),
      /kept what "docker stack deploy" cannot express: .*swarm.routes/,
    );
    const labels = async () =>
      Object.keys((await inspect('new_web')).Spec.Labels).filter((key) => key.startsWith('swarm.'));
    assert.deepEqual((await labels()).sort(), ['swarm.canary', 'swarm.routes']);
    const { Labels, Mode, TaskTemplate } = (await inspect('new_job')).Spec;
    assert.deepEqual(
      [Labels, Mode, TaskTemplate.ContainerSpec.Labels, TaskTemplate.ContainerSpec.Mounts],
      [
        job.Labels,
        job.Mode,
        job.TaskTemplate.ContainerSpec.Labels,
        job.TaskTemplate.ContainerSpec.Mounts,
      ],
    );
    await docker({ 'swarm.rebalance': 'auto' });
    await docker({});
    await assertServed('new');
    assert.equal(await taskIds('new_web'), tasks);
    const removals = ['--label-rm', 'swarm.routes', '--label-rm', 'swarm.canary'];
    await lab.exec(lab.manager, 'docker', 'service', 'update', '-d', ...removals, 'new_web');
    assert.deepEqual(await labels(), []);
  });
});
