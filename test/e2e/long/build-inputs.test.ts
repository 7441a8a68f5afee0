// @covers worker/engine/build worker/engine/image swarmctl/stack/builds

/** Build secrets and additional contexts, on a node and on the client. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import { digestOf } from '../../../common/docker/build/context-manifest.ts';
import { checkoutOf } from '../../compat/checkout.ts';
import { RELEASE_0_2_0 } from '../../compat/releases.ts';
import { CountingProxy } from '../../support/counting-proxy.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, REGISTRY, noLab as skip } from '../lab.ts';

const HOST = 'manager';
const CANARY = `canary-${randomUUID()}`;
const [FILE, VARIABLE] = [`${CANARY}-file\n`, `${CANARY} "variable"\n`];
const project = new ProjectDirectory();
let lab: Lab;

function cli(line: string): Promise<string> {
  const env = [
    `API_KEY=${VARIABLE}`,
    `DOCKER_CONFIG=${project.path}/docker`,
    `CONTAINERS_REGISTRIES_CONF=${project.path}/registries.conf`,
    `CONTAINERS_STORAGE_CONF=${project.path}/storage.conf`,
    'BUILDAH_ISOLATION=chroot',
  ];
  return lab.exec(HOST, 'env', '-C', project.path, ...env, 'swarmctl', ...line.split(' '));
}

const page = (base: string, shared: string) =>
  [`${digestOf(FILE + VARIABLE)}  -`, base, shared, '<h1>Welcome</h1>', 'Dockerfile', 'note'].join(
    '\n',
  );
const answers = (text: string) =>
  converges(async () => assert.equal(await lab.http(HOST, 8000), text));

/** Searches the node's layers, caches, audit log and daemon log. */
async function filesWithSecret(): Promise<string> {
  const patterns = ['-e', CANARY, '-e', btoa(CANARY.slice(0, 30))];
  return (await lab.client('grep', '-rlsF', '--devices=skip', ...patterns, lab.file(HOST, '')))
    .stdout;
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--log-level debug';
  lab = await Lab.up({ workers: 0, checkout: checkoutOf(RELEASE_0_2_0.commit) });
  project.write('registries.conf', `[[registry]]\nlocation="${REGISTRY}"\ninsecure=true\n`);
  project.write(
    'storage.conf',
    `[storage]\ndriver="vfs"\ngraphroot="${project.path}/graph"\nrunroot="${project.path}/run"\n`,
  );
  project.write('base/Dockerfile', `FROM ${image('nginx')}\nCOPY base /`);
  project.write('base/base', 'base 1\n');
  project.write('shared/note', 'shared 1\n');
  project.write('shared/.dockerignore', 'ignored');
  project.write('shared/ignored', '');
  project.write('app/token', FILE);
  const steps = [
    'FROM parent',
    'RUN --mount=type=secret,id=token,required --mount=type=secret,id=key,env=KEY \\',
    '  (cat /run/secrets/token; printf %s "$KEY") | sha256sum >/sum',
    'COPY . /app',
    'COPY --from=stock /www/index.html /stock',
    'COPY --from=shared . /shared',
    'RUN (cat /sum /base /shared/note /stock; ls /app; ls /shared) >/www/index.html',
  ];
  project.write('app/Dockerfile', steps.join('\n'));
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('release 0.2.0 gets a whole archive, and its images stay current', { skip }, async () => {
  project.compose({ services: { base: { build: 'base', scale: 0 } } });
  await cli('stack deploy shop');
  // The client is new from here on, and the daemon after its restart.
  await lab.verb('install', HOST);
  assert.match(await cli('stack deploy shop'), /^Stack shop has no changes/);
  await cli('build -t old base');
  assert.equal(await cli('run --rm old cat /base'), 'base 1');
  await assert.rejects(cli('build --secret id=API_KEY base'), /need swarmd 0\.3\.0/);
  await lab.verb('restart', HOST);
  await lab.leader(HOST);
});

test('a deploy builds with secrets and contexts, and the node keeps no secret', {
  skip,
}, async () => {
  const build = {
    context: 'app',
    secrets: ['token', { source: 'api', target: 'key' }],
    additional_contexts: {
      parent: 'service:base',
      shared: './shared',
      stock: `docker-image://${image('nginx')}`,
    },
  };
  project.compose({
    services: {
      app: { build, ports: ['8000:80'], deploy: { update_config: { monitor: '100ms' } } },
      base: { build: 'base', scale: 0 },
    },
    secrets: { token: { file: 'app/token' }, api: { environment: 'API_KEY' } },
  });
  assert.ok(!(await cli('stack deploy shop')).includes(CANARY));
  await answers(page('base 1', 'shared 1'));
  assert.equal(await cli('secret ls -q'), '');
  assert.equal(await filesWithSecret(), '');
  assert.match(await cli('stack deploy shop'), /^Stack shop has no changes/);
});

test('a change to the service that is a context rebuilds both, in order', { skip }, async () => {
  project.write('base/base', 'base 2\n');
  assert.match(await cli('stack deploy --service app shop'), /Built base.*Built app/s);
  await answers(page('base 2', 'shared 1'));
});

test('swarmctl build takes the same as flags', { skip }, async () => {
  const contexts = ['parent=docker-image://old', 'stock=docker-image://old', 'shared=shared'];
  const build = `build -t flags --no-cache app --build-context ${contexts.join(' --build-context ')}`;
  await assert.rejects(cli(build), /no secret with id token/);
  await cli(`${build} --secret id=token,src=app/token --secret id=key,env=API_KEY`);
  assert.equal(await cli('run --rm flags cat /www/index.html'), page('base 1', 'shared 1'));
  await assert.rejects(cli(`${build} --build-context parent=shared`), /line 1: .*from a directory/);
  // The first build did not declare the file as a secret.
  await cli('builder prune --force');
});

test('a build on the client does too, and uploads only new layers', { skip }, async (t) => {
  const proxy = await CountingProxy.to(lab.socket(HOST));
  t.after(() => proxy.close());
  const sent = async (text: string) => {
    proxy.bytes = 0;
    project.write('shared/note', `${text}\n`);
    await cli(`-H ${proxy.host} stack deploy --builder buildah --service app shop`);
    await answers(page('base 2', text));
    return proxy.bytes;
  };
  assert.ok((await sent('shared 2')) > 500_000);
  assert.ok((await sent('shared 3')) < 100_000);
  assert.equal(await filesWithSecret(), '');
});

test('a power cut during a step leaves no secret', { skip }, async () => {
  project.write('slow/Dockerfile', 'FROM old\nRUN --mount=type=secret,id=API_KEY sleep 1d');
  const failed = assert.rejects(cli('build --secret id=API_KEY slow'));
  await converges(async () => assert.match(await filesWithSecret(), /userdata/));
  await lab.verb('poweroff', HOST);
  await failed;
  await lab.verb('restart', HOST);
  assert.equal(await filesWithSecret(), '');
});
