// @covers manager/access/owners manager/access/users manager/admission/policy
// @covers swarmctl/commands/owner.ts

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { type CommandResult, converges, image, Lab, noLab } from '../lab.ts';
import { installOn, inTasks, runningContainers, waitUntilReady } from '../upgrade-steps.ts';

/** A deployer's stack on 0.2.0, its upgrade, and then what owners, privileges and limits refuse. */
const skip = noLab ?? noHistory('691a74de');
const MANAGER = 'manager';
const SLEEPER = {
  image: image('busybox'),
  command: 'sleep 3600',
  stop_signal: 'SIGKILL',
  deploy: { update_config: { monitor: '1s' }, rollback_config: { monitor: '1s' } },
};
const PROXY = { proxy: { external: true } };
const tokens = new Map<string, string>();
let lab: Lab;
let directory: string;

function run(user: string, line: string): Promise<CommandResult> {
  const remote = `SWARM_USER_TOKEN=${tokens.get(user)} swarmctl -H tcp://${lab.address(MANAGER)}:2378 --tlscacert ca.pem`;
  return lab.tryExec(
    MANAGER,
    'sh',
    '-c',
    `cd ${directory}; ${user === 'root' ? 'swarmctl' : remote} ${line}`,
  );
}

async function must(user: string, line: string): Promise<string> {
  const { code, stdout, stderr } = await run(user, line);
  assert.equal(code, 0, `${line}\n${stdout}\n${stderr}`);
  return stdout;
}

async function refused(user: string, line: string, reason: RegExp): Promise<string> {
  const { code, stderr } = await run(user, line);
  assert.notEqual(code, 0, line);
  assert.match(stderr, reason);
  return stderr;
}

/** Writes the Compose file of a stack with the one service `app`, and returns its deploy command. */
async function deploy(stack: string, app: object, rest: object = {}): Promise<string> {
  const file = { services: { app: { ...SLEEPER, ...app } }, ...rest };
  await writeFile(join(directory, `${stack}.yaml`), JSON.stringify(file));
  return `stack deploy -c ${stack}.yaml ${stack}`;
}

const shop = (volumes: string[], app: object = {}) =>
  deploy(
    'shop',
    { volumes: volumes.map((name) => `${name}:/${name}`), networks: ['default', 'proxy'], ...app },
    { networks: PROXY, volumes: Object.fromEntries(volumes.map((name) => [name, {}])) },
  );

async function createVolume(name: string): Promise<void> {
  await must('root', `volume create ${name}`);
  await must('root', `run --rm -v ${name}:/d ${image('busybox')} sh -c 'echo canary >/d/file'`);
}

before(async () => {
  if (skip) return;
  directory = await mkdtemp(join(tmpdir(), 'swarm-ownership-'));
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378 --dashboard-addr :8443';
  const initFlags = ['--dispatcher-heartbeat', '20s'];
  lab = await Lab.up({ workers: 0, checkout: checkoutOf('691a74de'), initFlags });
  await must('root', 'ca >ca.pem');
  for (const role of ['deployer', 'operator']) {
    await must(
      'root',
      `user create ${role} --role ${role} --stack shop --stack tools --no-certificate`,
    );
    tokens.set(role, await must('root', `user token create ${role}`));
  }
  await writeFile(join(directory, 'key'), 'original');
  await must('root', 'secret create shop_key key');
  await createVolume('shop_old');
  await converges(() => must('deployer', 'whoami'));
  await must('root', 'network create -d overlay --label "swarm.shared-with=*" proxy');
  await must('deployer', await shop(['old']));
  await must('root', await deploy('blog', { networks: ['proxy'] }, { networks: PROXY }));
});
after(async () => {
  await lab?.down();
  if (directory) await rm(directory, { recursive: true });
});

test('the upgrade gives owners, keeps tasks, tokens and mounts, and lists its doubts', {
  skip,
}, async () => {
  const containers = await runningContainers(lab);
  await installOn(lab, MANAGER);
  await waitUntilReady(lab);
  await converges(async () =>
    assert.match(await must('root', 'owner ls --undecided'), /volume +shop_old/),
  );
  const owners = await must('root', 'owner ls');
  for (const row of [
    /service +shop_app +.*shop/,
    /network +shop_default +.*shop/,
    /secret +shop_key +.*admins/,
  ])
    assert.match(owners, row);
  await must('deployer', await shop(['old']));
  assert.deepEqual(await runningContainers(lab), containers);
  for (const service of ['shop_app', 'blog_app']) {
    const lookUp = (name: string) =>
      inTasks(lab, service, `nslookup -type=a ${name}. | grep 'Address: 10'`);
    await converges(async () => assert.deepEqual(await lookUp('app'), await lookUp(service)));
  }
  await must('deployer', await shop(['old'], { environment: { VERSION: '2' } }));
  assert.deepEqual(await inTasks(lab, 'shop_app', 'cat /old/file'), ['manager: canary']);
});

test("an admin's volume is refused until it is shared", { skip }, async () => {
  await createVolume('shop_backup');
  const command = await shop(['old', 'backup']);
  const remedy = 'owner share volume shop_backup shop';
  // The node reports the volume asynchronously.
  await converges(() => refused('deployer', `${command} --dry-run`, new RegExp(remedy)));
  await refused('deployer', command, new RegExp(remedy));
  await must('root', remedy);
  await must('deployer', command);
  assert.deepEqual(await inTasks(lab, 'shop_app', 'cat /backup/file'), ['manager: canary']);
});

test('only the owner adds versions of a secret', { skip }, async () => {
  const labels =
    '-l com.docker.stack.namespace=shop -l swarm.version.of=shop_key -l swarm.version=2';
  await refused('deployer', `secret create ${labels} shop_key.v2 ca.pem`, /shop_key.*admins/);
  await must(
    'root',
    await deploy('bank', { secrets: ['shop_key'] }, { secrets: { shop_key: { external: true } } }),
  );
  assert.deepEqual(await inTasks(lab, 'bank_app', 'cat /run/secrets/shop_key'), [
    'manager: original',
  ]);
});

test('a rollback cannot move a privilege back to the main container', { skip }, async () => {
  await must('root', await deploy('tools', { privileged: true }));
  await must('root', await deploy('tools', { pre_start: [{ command: 'true', privileged: true }] }));
  await refused('operator', 'stack rollback tools', /permission denied.*privileged/);
  await refused('operator', 'service rollback tools_app', /permission denied.*privileged/);
});

test("internal labels and the daemon's ports are refused", { skip }, async () => {
  await refused(
    'deployer',
    'service update --label-add swarm.stack.pre-start=x shop_app',
    /label swarm\.stack\.pre-start/,
  );
  for (const port of ['8443:80', 'published=8443,target=80,mode=host'])
    await refused(
      'deployer',
      `service update --publish-add ${port} shop_app`,
      /8443.*dashboard|dashboard.*8443/,
    );
});

test('limits hold for scaling and for ports, until an admin removes them', { skip }, async () => {
  await must('root', 'stack limits set shop --replicas 1 --ports 9000-9009');
  await refused('operator', 'service scale -d shop_app=2', /replicas/);
  await refused('deployer', 'service update --publish-add 9010:80 shop_app', /9000-9009/);
  await must('root', 'stack limits rm shop');
  await must('operator', 'service scale shop_app=2');
});

test("an import is the admins', whichever stack owned the exported volume", { skip }, async () => {
  await must('root', 'volume create --label com.docker.stack.namespace=shop shop_given');
  await converges(() => must('root', 'owner set volume shop_given --stack blog'));
  await must('root', 'volume export shop_given -o given.tar');
  await must('root', 'volume import manager/restored -i given.tar');
  await converges(async () =>
    assert.match(await must('root', 'owner ls'), /volume +restored +.*admins/),
  );
});
