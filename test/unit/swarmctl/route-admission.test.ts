import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { routeSecretsOf } from '../../../manager/model/routes/hosts.ts';
import { pemFor } from '../../support/route-secrets.ts';
import { swarmctlAt } from '../swarmd/api/route-fixture.ts';
import { serve } from '../swarmd/api/served.ts';
import { run } from './run.ts';

/** The CLI against the real API and store. No tasks run. */
async function cli(t: TestContext) {
  const { control, socketPath } = await serve(t);
  const { store } = control;
  await store.update((tx) => {
    for (const node of [...tx.all('node')])
      tx.update('node', {
        ...node,
        description: node.description && { ...node.description, featureLevel: 3 },
      });
  });
  const swarmctl = async (line: string, stdin = '') => {
    const { code, stdout, stderr } = await run(
      undefined,
      ['-H', `unix://${socketPath}`, ...line.split(' ')],
      { stdin },
    );
    if (code !== 0) throw new Error(stderr);
    return stdout.trim();
  };
  return {
    swarmctl,
    socketPath,
    specs: () => store.view((tx) => Array.from(tx.all('service'), ({ spec }) => spec)),
  };
}

test('`secret rotate` validates a certificate, and updates only the routes that use it', async (t) => {
  const { swarmctl, specs } = await cli(t);
  const create = (name: string) =>
    swarmctl(
      `service create -d --no-resolve-image --name ${name} --route a.test/${name}:80,cert=pem nginx`,
    );
  const rotate = async (host: string) => swarmctl('secret rotate -d pem -', await pemFor(host));
  const used = () =>
    specs()
      .flatMap(routeSecretsOf)
      .map(({ name }) => name)
      .sort();
  const taskSpecs = () => specs().map((spec) => [spec?.task?.runtime, spec?.endpoint]);
  await swarmctl('secret create pem -', await pemFor('a.test'));
  for (const name of ['web', 'api']) await create(name);
  const before = taskSpecs();
  await assert.rejects(rotate('b.test'), /cannot use the new version .* not for a\.test/);
  assert.equal(await rotate('a.test'), 'pem.v2');
  assert.deepEqual([used(), taskSpecs()], [['pem.v2', 'pem.v2'], before]);
  await rotate('a.test');
  assert.equal(await swarmctl('secret ls --format {{.Name}}'), 'pem.v2\npem.v3');
  await swarmctl('service rollback -d --restore-access web');
  await swarmctl('service rollback -d api');
  await create('new');
  assert.deepEqual(used(), ['pem.v2', 'pem.v3', 'pem.v3']);
});

test('`stack limits set --domains` replaces the grant', async (t) => {
  const { swarmctl } = await cli(t);
  const set = async (flags: string) => {
    await swarmctl(`stack limits set shop ${flags}`);
    return swarmctl('stack limits ls shop --format {{.Domains}}');
  };
  assert.equal(await set('--domains B.org.,a.com --domains a.com'), 'a.com,b.org');
  assert.equal(await set('--replicas 1'), 'a.com,b.org');
  await assert.rejects(set('--domains *.a.com'), /Write a\.com/);
  await assert.rejects(set('--domains https://a.com'), /not a host name/);
  for (const word of ['unlimited', 'none']) assert.equal(await set(`--domains ${word}`), word);
});

test("a private name is advised to use tls=internal, not to agree to Let's Encrypt's terms", async (t) => {
  const swarmctl = swarmctlAt((await cli(t)).socketPath);
  const routes =
    '--route nas:80 --route nas.lan:80 --route b.lan:80,tls=internal --route a.milan:80';
  const { stderr } = await swarmctl(`service create -d --no-resolve-image ${routes} nginx`);
  assert.match(stderr, /private names \(nas, nas\.lan\).*tls=internal.*\n.* for a\.milan until/);
});
