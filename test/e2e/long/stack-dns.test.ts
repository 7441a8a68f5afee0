// @covers netdriver/resolver worker/agent/stack-names.ts

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const WORKER = 'worker-1';
let lab: Lab;
let directory: string;

const root = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
/** With a Docker configuration of its own. A host variable would override its contexts. */
const withContexts = (line: string) =>
  lab.exec(
    lab.manager,
    ...`env -u SWARM_HOST -u DOCKER_HOST DOCKER_CONFIG=${directory} ${line}`.split(' '),
  );

/** Servers run on the manager and clients on the worker, so that the names travel by gossip. */
const on = (role: string) => ({ placement: { constraints: [`node.role == ${role}`] } });
const server = (hostname: string, networks: string[], mode = 'vip') => ({
  image: image('whoami'),
  hostname,
  networks,
  stop_grace_period: '1s',
  deploy: { ...on('manager'), endpoint_mode: mode },
});
const client = {
  image: image('busybox'),
  init: true,
  command: ['sleep', '3600'],
  networks: ['default', 'proxy'],
  deploy: on('worker'),
};

async function deploy(stack: string, role: 'admin' | 'deployer', services: object): Promise<void> {
  const file = join(directory, `${stack}.yaml`);
  await writeFile(file, JSON.stringify({ services, networks: { proxy: { external: true } } }));
  if (role === 'deployer')
    await withContexts(`swarmctl user create ${stack} --role deployer --stack ${stack}`);
  const line = `stack deploy -c ${file} ${stack}`;
  await (role === 'admin'
    ? root(line)
    : withContexts(`DOCKER_CONTEXT=swarm-${stack} swarmctl ${line}`));
}

/** Enters the container's namespaces directly, which also works while the daemon is down. */
async function clientIn(container: string) {
  const id = (await lab.swarmctl(WORKER, 'ps', '-q', '--filter', `name=${container}`)).trim();
  const pid = (await lab.swarmctl(WORKER, 'inspect', '--format', '{{.State.Pid}}', id)).trim();
  const run = async (line: string) =>
    (
      await lab.tryExec(
        WORKER,
        'nsenter',
        '-t',
        pid,
        '-n',
        '-m',
        '-r',
        '/bin/busybox',
        ...line.split(' '),
      )
    ).stdout;
  const resolve = async (name: string) =>
    lines(await run(`nslookup -type=a -timeout=1 -retry=1 ${name}`)).filter((line) =>
      line.startsWith('Address: 10.'),
    );
  const reaches = (name: string, hostname: string) =>
    converges(async () => {
      assert.equal((await resolve(name)).length, 1, `${container}: ${name}`);
      assert.match(
        await run(`timeout 5 wget -qO- http://${name}/`),
        new RegExp(`host=${hostname}\\b`),
      );
    });
  return { resolve, reaches };
}

before(async () => {
  if (skip) return;
  directory = await mkdtemp(join(tmpdir(), 'swarm-stack-dns-'));
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 1 });
  await root('network create -d overlay --attachable --label swarm.shared-with=* proxy');
  await deploy('blog', 'deployer', {
    app: client,
    db: server('blog-db', ['proxy']),
    web: server('blog-web', ['default', 'proxy']),
  });
  await deploy('shop', 'deployer', {
    app: client,
    db: server('shop-db', ['default']),
    web: server('shop-web', ['default', 'proxy'], 'dnsrr'),
  });
});
after(async () => {
  await lab?.down();
  if (directory) await rm(directory, { recursive: true });
});

test("each deployer's stack reaches its own db and web, and the other's by full name", {
  skip,
}, async () => {
  for (const [own, other] of [
    ['shop', 'blog'],
    ['blog', 'shop'],
  ]) {
    const { reaches } = await clientIn(`${own}_app`);
    await reaches(`${other}_web`, `${other}-web`);
    await reaches('blog_db', 'blog-db');
    for (const name of ['db', 'tasks.DB']) await reaches(name, `${own}-db`);
    for (const name of ['web', 'web.proxy']) await reaches(name, `${own}-web`);
  }
});

test('a standalone container keeps reaching the first web', { skip }, async () => {
  await lab.swarmctl(
    WORKER,
    ...`run -d --init --name tool --network proxy ${image('busybox')} sleep 3600`.split(' '),
  );
  const { reaches } = await clientIn('tool');
  await reaches('shop_web', 'shop-web');
  await reaches('web', 'blog-web');
});

test("an admin's stack reaches its own web, and its pre-start step no other", {
  skip,
}, async () => {
  const lookUp = 'nslookup -type=a -timeout=1 -retry=1';
  const step = {
    image: image('busybox'),
    command: ['sh', '-c', `until ${lookUp} blog_web; do sleep 1; done; ! ${lookUp} web`],
  };
  await deploy('wiki', 'admin', {
    app: client,
    web: { ...server('wiki-web', ['default', 'proxy']), pre_start: [step] },
  });
  await (await clientIn('wiki_app')).reaches('web', 'wiki-web');
  await (await clientIn('blog_app')).reaches('web', 'blog-web');
});

test('a name without tasks stays reserved, also without the daemon or a manager', {
  skip,
}, async () => {
  const { reaches, resolve } = await clientIn('shop_app');
  const check = async () => {
    await reaches('blog_db', 'blog-db');
    await reaches('web', 'shop-web');
    await converges(async () => assert.deepEqual(await resolve('db'), []));
  };
  await root('service scale shop_db=0');
  await check();
  const trace = await lab.trySwarmctl(lab.manager, 'network', 'trace', 'shop_app.1', 'db:80');
  assert.match(trace.stdout, /Service shop_db has no tasks/);

  const snapshot = lab.file(WORKER, 'run/swarm/resolver/names.json');
  await converges(async () => assert.doesNotMatch(await readFile(snapshot, 'utf8'), /shop_db/));
  await lab.verb('kill', lab.manager);
  await lab.verb('kill', WORKER);
  await check();
  await lab.verb('restart', WORKER);
  await check();
});
