// @covers manager/stacks/data manager/stacks/rollout

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** What deploys do to the data of stacks, as their containers see it. Each test has a stack of its own. */
const skip = noLab;
const IMAGE = image('alpine');
const V = { volumes: ['vol:/data'] };
/** It takes a second to stop, so that a successor that does not wait shows in the journal. */
const JOURNAL = `trap 'sleep 1; echo stop $$0 >> /data/journal; exit' TERM
echo start $$0 >> /data/journal
sleep 86400 & wait`;
const project = new ProjectDirectory();
let lab: Lab;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const writer = (name: string, keys: object) => ({
  image: IMAGE,
  command: ['sh', '-c', JOURNAL, name],
  ...keys,
});
const on = (node: string) => ({
  deploy: { placement: { constraints: [`node.hostname==${node}`] } },
});

function deploy(name: string, services: object, ...flags: string[]): Promise<string> {
  project.compose({ name, services, volumes: { vol: {}, other: {} } });
  return swarmctl('stack', 'deploy', '-f', project.file, ...flags);
}

async function nodeOf(service: string): Promise<string> {
  const flags = ['-f', 'desired-state=running', '--format', '{{.Node}}'];
  const nodes = [...new Set(lines(await swarmctl('service', 'ps', service, ...flags)))];
  assert.equal(nodes.length, 1, `${service} runs on ${nodes}`);
  return nodes[0] as string;
}

async function journalOf(service: string): Promise<string> {
  const node = await nodeOf(service);
  const [container = ''] = lines(await lab.swarmctl(node, 'ps', '-q', '-f', `name=${service}`));
  return lines(await lab.swarmctl(node, 'exec', container, 'cat', '/data/journal')).join(', ');
}

/** Pauses the node, and checks that the task which `start` creates waits instead of running elsewhere. */
async function waitsFor(
  node: string,
  service: string,
  start: () => Promise<unknown>,
): Promise<void> {
  await swarmctl('node', 'update', '--availability', 'pause', node);
  try {
    await start();
    const ps = ['service', 'ps', '--no-trunc', '--format', '{{.CurrentState}} {{.Error}}', service];
    await converges(async () =>
      assert.match(await swarmctl(...ps), new RegExp(`Pending.*${node}`)),
    );
  } finally {
    await swarmctl('node', 'update', '--availability', 'active', node);
  }
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2 });
});
after(async () => {
  project.remove();
  await lab?.down();
});

test('the old writer stops first in a rename and in its rollback', { skip }, async (t) => {
  assert.match(await deploy('rename', { db: writer('db', V) }), /vol at \/data: created empty/);
  await assert.rejects(deploy('rename', { pg: writer('pg', V) }), /--prune/);
  t.diagnostic(await deploy('rename', { pg: writer('pg', V) }, '--prune'));
  await swarmctl('stack', 'rollback', 'rename');
  assert.equal(await journalOf('rename_db'), 'start db, stop db, start pg, stop pg, start db');
});

test("a backup job's first run waits for the paused node of its data", { skip }, async () => {
  await deploy('paused', { db: writer('db', V) });
  const flags = '--name backup --mode cron --schedule @yearly --mount src=paused_vol,dst=/data,ro';
  await swarmctl('service', 'create', ...flags.split(' '), IMAGE, 'cat', '/data/journal');
  await waitsFor(await nodeOf('paused_db'), 'backup', () => swarmctl('job', 'run', '-d', 'backup'));
  await converges(async () =>
    assert.equal(await swarmctl('job', 'logs', '--raw', 'backup'), 'start db'),
  );
});

test("a service gets two others' volumes, or is refused with a remedy", { skip }, async () => {
  const other = { volumes: ['other:/data'] };
  const backup = {
    image: IMAGE,
    command: ['cat', '/a/journal', '/b/journal'],
    volumes: ['vol:/a:ro', 'other:/b:ro'],
    depends_on: { a: { condition: 'service_healthy' }, b: { condition: 'service_healthy' } },
    restart: 'no',
  };
  const services = { a: writer('a', V), b: writer('b', other) };
  await deploy('both', { ...services, backup });
  assert.equal(await swarmctl('service', 'logs', '--raw', 'both_backup'), 'start a\nstart b');

  await deploy('apart', {
    a: { ...services.a, ...on('worker-1') },
    b: { ...services.b, ...on('worker-2') },
  });
  await deploy('apart', services);
  const refusal = await deploy('apart', { ...services, backup }).catch(String);
  const remedy = /run "swarmctl (volume move [^"]+)"/.exec(refusal)?.[1] ?? assert.fail(refusal);
  await swarmctl(...remedy.split(' '));
  await deploy('apart', { ...services, backup });
  assert.match(await swarmctl('service', 'logs', '--raw', 'apart_backup'), /start a.*start b/s);
});

test('a writable bind keeps its service on its node', { skip }, async () => {
  for (const host of lab.hosts) await lab.exec(host, 'mkdir', '-p', '/srv/db');
  const version = (name: string) => ({ db: writer(name, { volumes: ['/srv/db:/data'] }) });
  await deploy('bind', version('1'));
  const node = await nodeOf('bind_db');
  assert.match(
    await deploy('bind', version('2'), '--dry-run'),
    new RegExp(`/srv/db at /data: kept on ${node}`),
  );
  await waitsFor(node, 'bind_db', () => deploy('bind', version('2'), '--detach'));
  await converges(async () => assert.equal(await journalOf('bind_db'), 'start 1, stop 1, start 2'));
});

const SLOT_VOLUMES = {
  anonymous: { volumes: ['/data'] },
  image: { image: undefined, build: 'db' },
};
for (const [name, keys] of Object.entries(SLOT_VOLUMES)) {
  test(`an ${name} volume outlives a deploy, the stack and a prune`, { skip }, async (t) => {
    project.write('db/Dockerfile', `FROM ${IMAGE}\nVOLUME /data\n`);
    await deploy(name, { db: writer('1', keys) });
    const node = await nodeOf(`${name}_db`);
    const kept = new RegExp(`/data: kept on ${node}`);
    assert.match(await deploy(name, { db: writer('2', keys) }, '--dry-run'), kept);
    assert.doesNotMatch(await deploy(name, { db: writer('2', keys) }), /Data:/);
    const { stdout, stderr } = await lab.trySwarmctl(lab.manager, 'stack', 'rm', name);
    t.diagnostic(stderr);
    assert.equal(stdout, name);
    assert.match(stderr, new RegExp(`kept.*\n  ${node}/${name}_db\\.1-data`));
    await lab.swarmctl(node, 'volume', 'prune', '-af');
    assert.match(await deploy(name, { db: writer('3', keys) }), kept);
    assert.equal(await journalOf(`${name}_db`), 'start 1, stop 1, start 2, stop 2, start 3');
  });
}

test('volume rm accepts the names that stack rm prints', { skip }, async () => {
  const { stderr } = await lab.trySwarmctl(lab.manager, 'stack', 'rm', 'anonymous');
  const copy = stderr.trim().split(/\s+/).at(-1) ?? '';
  await converges(() => lab.swarmctl(lab.manager, 'volume', 'rm', copy));
  const plan = await deploy('anonymous', { db: writer('4', SLOT_VOLUMES.anonymous) });
  assert.match(plan, /created empty/);
  assert.equal(await journalOf('anonymous_db'), 'start 4');
});

test('services with several replicas share one copy', { skip }, async () => {
  await deploy('shared', { a: writer('a', V), b: writer('b', { ...V, deploy: { replicas: 2 } }) });
  assert.deepEqual((await journalOf('shared_b')).split(', ').sort(), [
    'start a',
    'start b',
    'start b',
  ]);
});
