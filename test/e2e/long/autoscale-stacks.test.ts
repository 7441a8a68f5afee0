// @covers manager/workloads/autoscale manager/stacks/plan

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { converges, image, inUrl, Lab, mustSucceed, noLab } from '../lab.ts';
import { IDLE, Project, sh } from './sidecar-project.ts';

const skip = noLab;
let lab: Lab;
const project = new Project(() => lab, 'wiki');
const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
const inspect = async (name: string): Promise<ServiceObject> =>
  JSON.parse(await swarmctl(`service inspect ${name}`))[0];

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1 });
});
after(async () => {
  project.files.remove();
  await lab?.down();
});

test('the docker CLI redeploys with the current count, and cannot scale', { skip }, async () => {
  const docker = (line: string, stdin = '') => lab.docker(lab.manager, line.split(' '), stdin);
  const deploy = async (min: number) => {
    const web = {
      ...IDLE,
      deploy: { replicas: 1, labels: { 'swarm.autoscale': `min=${min},max=4` } },
    };
    const file = JSON.stringify({ version: '3.8', services: { web } });
    mustSucceed(await docker('stack deploy --resolve-image never -c - shop', file), ['deploy']);
  };
  for (const min of [2, 1, 1]) await deploy(min);
  for (const line of ['scale -d shop_web=3', 'update -d --replicas 3 shop_web'])
    assert.match(
      (await docker(`service ${line}`)).stderr,
      /labels\."swarm\.autoscale": "min=3,max=4,cpu=70"/,
    );
  mustSucceed(await docker('service update -d --label-rm swarm.autoscale shop_web'), ['update']);
  assert.equal((await inspect('shop_web')).Spec.Mode?.Replicated?.Replicas, 2);
  await swarmctl('service rm shop_web');
});

test('volumes of every kind survive a prune and a drain while their service sleeps', {
  skip,
}, async () => {
  project.files.write('image/Dockerfile', `FROM ${image('busybox')}\nVOLUME /state\n`);
  const web = {
    build: 'image',
    init: true,
    command: sh('exec httpd -f -p 8000 -h /'),
    volumes: ['data:/data', '/cache'],
    deploy: { labels: { 'swarm.routes': 'wiki.test:8000,tls=off' } },
  };
  const model = (idle: string) => ({
    volumes: { data: {} },
    services: {
      web: { ...web, 'x-autoscale': `min=0,max=1,idle=${idle}` },
      client: { ...IDLE, depends_on: ['web'] },
    },
  });
  const sleeps = () =>
    converges(async () => {
      assert((await inspect('wiki_web')).Sleeping);
      assert.equal(await swarmctl('service ps -q wiki_web'), '');
    });
  await project.deploy(model('1h'));
  await project.exec('web', 'for d in data cache state; do echo $d >/$d/file; done');
  const [home] = await project.running('Node', 'web');
  await project.deploy(model('15s'));
  await sleeps();
  await project.deploy(model('15s'));
  assert((await inspect('wiki_web')).Sleeping, 'an unchanged deploy wakes nothing');
  for (const host of lab.hosts) await lab.swarmctl(host, 'volume', 'prune', '-af');
  await swarmctl(`node drain --move-volumes ${home}`);
  const urls = ['data', 'cache', 'state'].map(
    (path) => `http://${inUrl(lab.address(lab.manager))}/${path}/file`,
  );
  const { stdout } = await lab.client(
    'curl',
    '-s',
    '--noproxy',
    '*',
    '-H',
    'Host: wiki.test',
    ...urls,
  );
  assert.equal(stdout.trim(), 'data\ncache\nstate');
  await sleeps();
  assert.match(
    await project.stack('run', '--rm', '-T', 'client', 'wget', '-qO-', 'http://web:8000/data/file'),
    /^data$/m,
  );
});

test("outside a stack, an image's volume keeps its service awake unless it is disposable", {
  skip,
}, async () => {
  project.files.write('notes/Dockerfile', `FROM ${image('busybox')}\nVOLUME /state\n`);
  await swarmctl(`build -t notes ${project.files.path}/notes`);
  const create = (name: string, label: string) => {
    const flags = `--autoscale min=0,max=1,idle=5s --route ${name}.test:80,tls=off --label ${label}`;
    const line = `service create --name ${name} --init --update-monitor 1s ${flags} notes httpd -f`;
    return lab.trySwarmctl(lab.manager, ...line.split(' '));
  };
  assert.match((await create('kept', 'a=b')).stderr, /\/state is removed with its task/);
  assert.doesNotMatch((await create('disposable', 'swarm.volume.policy=any')).stderr, /volume/);
  await converges(async () => assert((await inspect('disposable')).Sleeping));
  assert(!(await inspect('kept')).Sleeping);
  assert.match((await lab.trySwarmctl(lab.manager, 'why', 'kept')).stdout, /\/state/);
  await swarmctl('service update -d --label-add swarm.volume.policy=any kept');
  await converges(async () => assert((await inspect('kept')).Sleeping));
});
