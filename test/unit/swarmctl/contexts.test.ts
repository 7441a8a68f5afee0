import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { clusterName } from '../../../swarmctl/cli/destructive.ts';
import { packContext } from '../../../swarmctl/contexts/archive.ts';
import { contextPaths, newContext } from '../../../swarmctl/contexts/store.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { FakeEngine } from './fake-engine.ts';
import { docker } from './flags/docker-cli.ts';
import { run } from './run.ts';

async function setUp(t: TestContext) {
  const directory = await tempDir(t);
  const env = { DOCKER_CONFIG: directory };
  const cli = (line: string, more = {}) =>
    run(undefined, line.split(' '), { env: { ...env, ...more } });
  const cluster = async (name: string) => {
    const engine = await FakeEngine.start();
    onEnd(t, () => engine.stop());
    engine.serve({
      'GET /secrets': { json: [{ ID: name, Spec: { Name: name } }] },
      'DELETE /secrets/key': { json: {} },
    });
    assert.equal((await cli(`context create ${name} --docker host=${engine.host}`)).code, 0);
    return engine;
  };
  const viaDocker = async (line: string) =>
    (await docker(['--config', directory, ...line.split(' ')], '')).stdout;
  return {
    directory,
    env,
    cli,
    viaDocker,
    prod: await cluster('prod'),
    stage: await cluster('stage'),
  };
}

test('options override the environment, which overrides the current context', async (t) => {
  const { cli, prod, stage } = await setUp(t);
  await cli('context use prod');
  assert.equal((await cli('secret ls -q')).stdout, 'prod\n');
  for (const [flags, env] of [
    ['--context stage ', { SWARM_HOST: prod.host }],
    [`-H ${stage.host} `, { SWARM_CONTEXT: 'prod' }],
    ['-c default ', { DOCKER_HOST: stage.host }],
    ['', { SWARM_HOST: stage.host, SWARM_CONTEXT: 'prod' }],
    ['', { SWARM_CONTEXT: 'stage', DOCKER_HOST: prod.host }],
    ['', { DOCKER_HOST: stage.host, DOCKER_CONTEXT: 'prod' }],
    ['', { DOCKER_CONTEXT: 'stage', SWARM_HOST: '' }],
  ] as const) {
    assert.equal((await cli(`${flags}secret ls -q`, env)).stdout, 'stage\n', JSON.stringify(env));
  }
  assert.match(
    (await cli('context use prod', { DOCKER_HOST: stage.host })).stderr,
    /DOCKER_HOST overrides/,
  );
});

test('docker and swarmctl share contexts, the current one and exported files', async (t) => {
  const { cli, viaDocker, directory } = await setUp(t);
  const current = 'context ls --format {{if(.Current)}}{{.Name}}{{end}}';
  await cli('context use stage');
  assert.equal((await viaDocker(current)).trim(), 'stage');
  await viaDocker('context create far --docker host=ssh://me@far');
  await viaDocker('context use far');
  assert.match((await cli('context ls')).stdout, /^far \* +ssh:\/\/me@far/m);
  assert.equal((await cli(current)).stdout.trim(), 'far');
  await viaDocker(`context export prod ${directory}/prod.tar`);
  await cli(`context import copy ${directory}/prod.tar`);
  assert.equal((await cli('-c copy secret ls -q')).stdout, 'prod\n');
});

test('rm protects the current context, removes its key and keeps logins', async (t) => {
  const { cli, directory, env } = await setUp(t);
  const [config, archive] = [join(directory, 'config.json'), join(directory, 'dana.tar')];
  await writeFile(config, '{"auths":{"a":{}}}');
  await writeFile(
    archive,
    packContext(newContext('any', 'tcp://m:2378'), { ca: 'A', cert: 'C', key: 'K' }),
  );
  await cli(`context import dana ${archive}`);
  assert.equal(await readFile(join(contextPaths(env, 'dana').tls, 'key.pem'), 'utf8'), 'K');
  await cli('context use dana');
  assert.match((await cli('context rm dana')).stderr, /is in use/);
  await cli('context rm -f dana');
  assert.deepEqual(await readdir(join(directory, 'contexts/tls')), []);
  assert.deepEqual(JSON.parse(await readFile(config, 'utf8')), { auths: { a: {} } });
});

test('a damaged current context fails commands, and can be replaced and removed', async (t) => {
  const { cli, env } = await setUp(t);
  await cli('context use prod');
  await writeFile(contextPaths(env, 'prod').meta, '{');
  assert.match((await cli('secret ls')).stderr, /meta\.json/);
  assert.match((await cli('context ls')).stdout, /^prod \* +missing or damaged/m);
  for (const line of ['--help', 'context use stage', 'context rm prod'])
    assert.equal((await cli(line)).code, 0, line);
});

test('bad input is refused, and changes nothing', async (t) => {
  const { cli, directory } = await setUp(t);
  const config = join(directory, 'config.json');
  await writeFile(config, '{"auths":');
  for (const [line, message] of Object.entries({
    'use prod': /config\.json/,
    'use typo': /does not exist/,
    'rm typo': /does not exist/,
    'rm default': /cannot be removed/,
    'create prod --docker host=ssh://a': /exists/,
    'create ../a --docker host=ssh://a': /not a valid name/,
    'create new': /use --docker host=/,
    'create new --docker host=ftp://a': /invalid host/,
    'create new --docker host=ssh://a,skip-tls-verify=1': /invalid endpoint/,
    [`import new ${config}`]: /truncated/,
    'import new /nonexistent': /no such file/,
  })) {
    const { code, stderr } = await cli(`context ${line}`);
    assert.match(stderr, message);
    assert.equal(code, 1, line);
  }
  assert.equal((await cli('context ls -q')).stdout, 'default\nprod\nstage\n');
  assert.equal(await readFile(config, 'utf8'), '{"auths":');
});

test('destructive commands name the cluster on stderr', async (t) => {
  const { cli, prod } = await setUp(t);
  const stderr = `Cluster: prod (${prod.host})\n`;
  assert.deepEqual(await cli('-c prod secret remove key'), { code: 0, stdout: 'key\n', stderr });
  for (const line of ['stack down a', 'volume prune', 'rmi a', 'swarm leave', 'volume promote a']) {
    assert.ok((await cli(`-c prod ${line}`)).stderr.startsWith(stderr), line);
  }
  assert.equal((await cli('-c prod secret ls -q')).stderr, '');
  for (const host of ['ssh://localhost:2222', 'tcp://manager:2378'])
    assert.equal(clusterName({ host }), host);
});
