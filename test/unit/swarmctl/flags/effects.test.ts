/** Flags whose effect is on the client, or that an older `docker` CLI lacks. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { FakeEngine, type Route } from '../fake-engine.ts';
import { run } from '../run.ts';

const ID = `sha256:${'1'.repeat(64)}`;
const IMAGE = {
  Id: ID,
  RepoTags: ['web:1'],
  Created: 0,
  Size: 3_000,
  SharedSize: 1_000,
  Containers: 1,
};

async function start(t: TestContext, routes: Record<string, Route> = {}) {
  const engine = await FakeEngine.start();
  onEnd(t, () => engine.stop());
  engine.serve(routes);
  return { engine, cli: (line: string, env = {}) => run(engine, line.split(' '), { env }) };
}

test('a flag that cannot have its effect is refused, unless it asks for nothing', async (t) => {
  const { engine, cli } = await start(t, { 'POST /images/create': {} });
  for (const line of [
    'pull -qa web',
    'pull --disable-content-trust=0 web',
    'build --rm=false -',
    'build --ssh default -',
    'volume create --sharing all v',
    'service update --isolation hyperv web',
    'volume prune -f --filter=',
  ]) {
    const { code, stderr } = await cli(line);
    assert.match(stderr, /--[\w-]+ is not supported: \w|use key=value/, line);
    assert.notEqual(code, 0, line);
  }
  assert.deepEqual(engine.asked, []);
  const { code, stderr } = await cli('pull -a=false --disable-content-trust t');
  assert.deepEqual([code, stderr], [0, '']);
});

test('build --iidfile and --compress', async (t) => {
  const { engine, cli } = await start(t, {
    'POST /build': ({ query }) => ({ json: query['q'] ? { stream: `${ID}\n` } : { aux: { ID } } }),
  });
  const dir = await tempDir(t);
  const file = join(dir, 'id');
  await writeFile(join(dir, 'Dockerfile'), 'FROM scratch');
  for (const flag of ['--compress', '-q']) {
    await cli(`build --rm --force-rm ${flag} --iidfile ${file} ${dir}`);
    assert.equal(await readFile(file, 'utf8'), ID);
  }
  assert.match(gunzipSync(engine.requests[1]?.body ?? '').toString(), /FROM scratch/);
  engine.serve({ 'POST /build': { json: { error: 'failed' } } });
  await cli(`build --iidfile ${file} ${dir}`);
  assert.equal(existsSync(file), false);
});

test('images --tree, history --human=false and system df --verbose', async (t) => {
  const ImageData = { Platform: { os: 'linux', architecture: 'arm64' }, Containers: ['c'] };
  const Manifests = [{ ID, Size: { Content: 1_000, Total: 4_000 }, ImageData }];
  const Volumes = [{ Name: 'data', UsageData: { RefCount: 2, Size: 5_000 } }];
  const { cli } = await start(t, {
    'GET /images/json': ({ query }) => ({
      json: [query['manifests'] ? { ...IMAGE, Manifests } : IMAGE],
    }),
    'GET /images/web/history': { json: [{ ...IMAGE, CreatedBy: 'RUN', Comment: '' }] },
    'GET /system/df': { json: { Images: [IMAGE], Volumes } },
  });
  const shown = async (line: string) => (await cli(line)).stdout.replace(/ +/g, ' ');
  assert.match(
    await shown('images --tree -q=false'),
    /^web:1 .*\n└─ linux\/arm64 1+ 4kB 1kB yes$/m,
  );
  assert.match(await shown('history -H=false web'), /1970-01-01T00:00:00Z RUN 3000$/m);
  assert.match(await shown('system df -v'), /^web 1 .* 3kB 1kB 2kB 1$.*^data 2 5kB$/ms);
  assert.equal(await shown('system df -v --format {{range.Volumes}}{{.Links}}{{end}}'), '2\n');
});

test('--platform, and the variables for images', async (t) => {
  const { engine, cli } = await start(t);
  const env = { DOCKER_DEFAULT_PLATFORM: 'linux/arm64', DOCKER_CONTENT_TRUST: '1' };
  assert.match((await cli('pull web', env)).stderr, /DOCKER_CONTENT_TRUST has no effect/);
  await cli('history web', env);
  for (const command of ['pull', 'history', 'image inspect'])
    await cli(`${command} --platform=linux/386 web`, env);
  const json = '{"os":"linux","architecture":"386"}';
  assert.deepEqual(
    engine.requests.map(({ query }) => query['platform']),
    ['linux/arm64', undefined, 'linux/386', json, json],
  );
});

test('stack config --skip-interpolation leaves variables as written', async (t) => {
  const { engine } = await start(t);
  const stdin = 'services: {web: {image: "web:$TAG", user: "$$x", volumes: ["$DIR:/d"]}}';
  const args = 'stack --orchestrator swarm config -c- -p=a --skip-interpolation'.split(' ');
  const { stdout, stderr } = await run(engine, args, { stdin, env: { TAG: '1' } });
  assert.match(stdout, /image: web:\$TAG\n.*user: \$\$x\n.*source: \$DIR\n/s, stderr);
  assert.match(stderr, /--orchestrator has no effect/);
});

test('network connect keeps an unquoted list of sysctls in one option', async (t) => {
  const { engine, cli } = await start(t);
  const key = 'com.docker.network.endpoint.sysctls';
  const sysctls = 'net.ipv4.conf.IFNAME.a=1,net.ipv4.conf.IFNAME.b=2';
  await cli(`network connect --driver-opt ${key}=${sysctls},x=y,z n box`);
  const sent = engine.sent('POST /networks/n/connect') as {
    EndpointConfig: { DriverOpts: object };
  };
  assert.deepEqual(sent.EndpointConfig.DriverOpts, { [key]: sysctls, x: 'y,z' });
});
