import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileDigest } from '../../../../common/api/stacks/file-digests.ts';
import { serviceSpec, user, world } from './access/world.ts';

test('a digest stands only for the same secret of the same stack', async (t) => {
  const { actAs, root, send } = await world(t);
  const [own, foreign] = ['a_key', 'b_key'].map((name) =>
    fileDigest('secret', name, Buffer.from('canary')),
  );
  for (const stack of 'ab') {
    const Labels = { 'com.docker.stack.namespace': stack };
    await root('/secrets/create', { Name: `${stack}_key`, Data: btoa('canary'), Labels });
  }
  actAs(user('deployer'));
  const ask = (stack: string) =>
    send('cluster', 'POST', `/stacks/${stack}/files`, { Digests: [own, foreign] });
  assert.deepEqual(JSON.parse((await ask('a')).text), { Digests: [own] });
  assert.equal((await ask('b')).status, 403);

  const plan = (kind: string, Name: string, DataDigest = own) => {
    const Spec = {
      Services: [{ Key: 'new', Spec: serviceSpec('a', 'new') }],
      [kind]: [{ Name, DataDigest }],
    };
    return send('cluster', 'POST', '/stacks/a/deploy', { Spec, DryRun: true });
  };
  const { status, text } = await plan('Secrets', 'a_key');
  assert.equal(status, 200, text);
  assert.doesNotMatch(text, /a_key/);
  for (const refused of [
    plan('Configs', 'a_key'),
    plan('Secrets', 'a_copy'),
    plan('Secrets', 'b_key', foreign),
  ])
    assert.match((await refused).text, /stores no data with that digest/);
});
