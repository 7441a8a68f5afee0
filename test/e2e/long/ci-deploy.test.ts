// @covers manager/admission/policy manager/stacks/policy manager/access/users swarmd/user-api
// @covers swarmctl/stack/deploy

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { type CommandResult, converges, image, Lab, noLab, REGISTRY } from '../lab.ts';

/** A CI job with a deployer's token. The worker is its runner, and that node's engine its Docker. */
const skip = noLab;
const [MANAGER, RUNNER] = ['manager', 'worker-1'];
const project = new ProjectDirectory();
const tokens = new Map<string, string>();
let lab: Lab;

const root = (line: string, host = MANAGER) => lab.swarmctl(host, ...line.split(' '));
const deploy = (flags = '') => asDeployer('shop', `stack deploy -c ${project.file} shop ${flags}`);
const answers = (text: string) =>
  converges(async () => assert.equal(await lab.http(MANAGER, 8000), text));
const deployedImage = () =>
  root('service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Image}} shop_web');

function asDeployer(stack: string, line: string): Promise<CommandResult> {
  const env = [
    `SWARM_HOST=tcp://${lab.address(MANAGER)}:2378`,
    `SWARM_USER_TOKEN=${tokens.get(stack)}`,
    `DOCKER_CONFIG=${project.path}/docker`,
    `CONTAINERS_REGISTRIES_CONF=${project.path}/registries.conf`,
    `CONTAINERS_STORAGE_CONF=${project.path}/storage.conf`,
    'BUILDAH_ISOLATION=chroot',
  ];
  const command = `swarmctl --tlscacert ${project.path}/ca.pem ${line}`;
  return lab.tryExec(RUNNER, 'env', ...env, ...command.trim().split(' '));
}

function outputOf({ code, stderr, stdout }: CommandResult): string {
  assert.equal(code, 0, `${stdout}${stderr}`);
  return stdout;
}

function compose(extra: object = {}): void {
  const web = {
    build: { context: './app', args: { WORD: 'a b' } },
    init: true,
    ports: ['8000:80'],
    deploy: {
      placement: { constraints: ['node.role==worker'] },
      update_config: { monitor: '100ms' },
    },
  };
  project.compose({ services: { web: { ...web, ...extra } } });
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 1 });
  for (const stack of ['shop', 'blog']) {
    await root(`user create ${stack} --role deployer --stack ${stack} --no-certificate`);
    tokens.set(stack, await root(`user token create ${stack}`));
  }
  project.write('ca.pem', await root('ca'));
  project.write('registries.conf', `[[registry]]\nlocation="${REGISTRY}"\ninsecure=true\n`);
  project.write(
    'storage.conf',
    `[storage]\ndriver="vfs"\ngraphroot="${project.path}/graph"\nrunroot="${project.path}/run"\n`,
  );
  const steps = [
    `FROM ${image('busybox')}`,
    'ARG WORD',
    'COPY version /',
    'RUN mkdir /site && echo -n "$(cat /version) $WORD" >/site/index.html',
    'CMD ["httpd", "-f", "-h", "/site"]',
  ];
  project.write('app/Dockerfile', steps.join('\n'));
  project.write('app/version', 'one');
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('the policy refuses a dry run and a deploy before the build', { skip }, async () => {
  compose({ cap_add: ['SYS_TIME'] });
  for (const flags of ['--dry-run', '']) {
    const { code, stderr, stdout } = await deploy(flags);
    assert.match(stderr, /permission denied.*SYS_TIME/);
    assert.deepEqual([code, stdout], [1, '']);
  }
});

test('an image from buildah answers on a worker, and is built once', { skip }, async () => {
  compose();
  assert.match(outputOf(await deploy('--dry-run')), /Would build web/);
  assert.match(outputOf(await deploy('--builder buildah')), /Built web with buildah/);
  await answers('one a b');
  assert.equal(await root('images -a --format {{.Tag}}'), '<none>');
  const tasks = await root('stack ps -q shop');
  assert.match(outputOf(await deploy()), /^Stack shop has no changes/);
  assert.equal(await root('stack ps -q shop'), tasks);
});

test("another stack's deployer cannot run it, by name or by digest", { skip }, async () => {
  const name = await deployedImage();
  const create =
    'service create -d --name blog_web -l com.docker.stack.namespace=blog --restart-condition none';
  assert.match((await asDeployer('blog', `${create} ${name}`)).stderr, /uploaded for stack shop/);
  outputOf(await asDeployer('blog', `${create} ${image('other')}@${name.split('@')[1]}`));
  await converges(async () =>
    assert.match(await root('service ps --no-trunc blog_web'), /uploaded for stack shop/),
  );
  await root('service rm blog_web');
});

test('an image from docker rolls out, and gets a second copy', { skip }, async () => {
  // The task can only start on the manager, but the worker is eligible for a copy afterwards.
  await root(`node update --availability pause ${RUNNER}`);
  compose({ deploy: { update_config: { monitor: '100ms' } } });
  project.write('app/version', 'two');
  assert.match(outputOf(await deploy()), /Built web with docker/);
  await answers('two a b');
  await root(`node update --availability active ${RUNNER}`);
  const name = await deployedImage();
  await converges(() => root(`image inspect ${name}`, RUNNER));
});

test('a failed build changes nothing, and a rollback survives a prune', { skip }, async () => {
  project.write('app/Dockerfile', `FROM ${image('busybox')}\nCOPY absent /\n`);
  assert.match(
    (await deploy('--quiet')).stderr,
    /> COPY absent .*no such file.*build of web failed/s,
  );
  for (const host of [MANAGER, RUNNER]) await root('image prune -af', host);
  outputOf(await asDeployer('shop', 'stack rollback shop'));
  await answers('one a b');
});

test('a client that is still sending gets the refusal of its upload', { skip }, async () => {
  project.write('junk', randomBytes(4 * 2 ** 20).toString('hex'));
  const url = `https://${lab.address(MANAGER)}:2378/stacks/shop/uploads`;
  const curl = `curl -sS --cacert ${project.path}/ca.pem --data-binary @${project.path}/junk ${url}`;
  const post = (stack: string) =>
    lab.exec(RUNNER, ...curl.split(' '), '-H', `Authorization: Bearer ${tokens.get(stack)}`);
  assert.match(await post('blog'), /SWM_PERMISSION_DENIED/);
  assert.match(await post('shop'), /SWM_INVALID_ARGUMENT/);
});
