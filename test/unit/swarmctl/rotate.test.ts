import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { serve } from '../swarmd/api/served.ts';
import { run } from './run.ts';

/** The CLI against the real API and store, with the config `conf`. No tasks run. */
async function withConfig(t: TestContext, ...flags: string[]) {
  const { call, socketPath } = await serve(t);
  const attempt = (line: string, stdin = '') =>
    run(undefined, ['-H', `unix://${socketPath}`, ...line.split(' ')], { stdin });
  const swarmctl = async (line: string, stdin = '') => {
    const result = await attempt(line, stdin);
    assert.equal(result.code, 0, result.stderr);
    return result;
  };
  await swarmctl(['config create', ...flags, 'conf -'].join(' '), 'one');
  return {
    call,
    attempt,
    swarmctl,
    create: (name: string, more: string) =>
      swarmctl(`service create -d --no-resolve-image --name ${name} ${more} nginx`),
    names: async () => (await swarmctl('config ls --format {{.Name}}')).stdout.trim().split('\n'),
    async used(service: string): Promise<string[]> {
      const { Spec } = (await call('GET', `/services/${service}`)).json;
      const references: { ConfigName: string }[] = Spec.TaskTemplate.ContainerSpec.Configs ?? [];
      return references.map(({ ConfigName }) => ConfigName);
    },
  };
}

test('a repeated rotation completes an interrupted one, and keeps labels and templating', async (t) => {
  const { call, swarmctl, create, names, used } = await withConfig(
    t,
    '-l a=b --template-driver golang',
  );
  await create('web', '--config conf');
  await call('POST', '/configs/conf/rotate', { Data: btoa('two') });
  assert.deepEqual(await used('web'), ['conf']);
  assert.equal((await swarmctl('config rotate -d conf -', 'two')).stdout, 'conf.v2\n');
  assert.deepEqual([await used('web'), await names()], [['conf.v2'], ['conf', 'conf.v2']]);
  const { Spec } = (await call('GET', '/configs/conf.v2')).json;
  assert.deepEqual([Spec.Labels.a, Spec.Templating.Name], ['b', 'golang']);
  await swarmctl('config rotate -d conf.v2 -', 'three');
  assert.deepEqual(await names(), ['conf.v2', 'conf.v3']);
  await swarmctl('service rollback -d web');
  assert.deepEqual(await used('web'), ['conf.v2']);
});

test('a rotation does not run a one-off job again, but updates a cron job', async (t) => {
  const { swarmctl, create, used } = await withConfig(t);
  await create('migrate', '--config conf --mode replicated-job');
  await create('nightly', '--config conf --mode cron --schedule @daily');
  const { stderr } = await swarmctl('config rotate -d conf -', 'two');
  assert.match(stderr, /job migrate keeps its version/);
  assert.deepEqual([await used('migrate'), await used('nightly')], [['conf'], ['conf.v2']]);
  await swarmctl('service update -d --config-add conf migrate');
  assert.deepEqual(await used('migrate'), ['conf.v2']);
  assert.equal((await swarmctl('service update -d --config-rm conf migrate')).stderr, '');
  assert.deepEqual(await used('migrate'), []);
});

test("a stack's config and an unknown one are refused", async (t) => {
  const { attempt, names } = await withConfig(t, '-l com.docker.stack.namespace=shop');
  const { stderr } = await attempt('config rotate conf -', 'two');
  assert.match(stderr, /belongs to stack shop.*swarmctl stack deploy shop/s);
  assert.match((await attempt('config rotate other -', 'two')).stderr, /not found/);
  assert.deepEqual(await names(), ['conf']);
});
