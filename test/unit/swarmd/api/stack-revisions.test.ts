import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { StackChange } from '../../../../common/api/stacks/stack.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { CANARY, inStack, serviceSpec, user, world } from './access/world.ts';

/** Stack `a` after three deploys. The second adds `cache`, and the third removes it again. */
async function deployed(t: TestContext) {
  const bench = await world(t);
  for (const release of [1, 2, 3]) {
    const Env = [`KEY=${CANARY}${release}`];
    const web = {
      Key: 'web',
      Spec: serviceSpec('a', 'web', { Image: `web:${release}`, Env }),
      PreStart: release === 3 ? [{ Image: '', Args: ['migrate'], Env }] : [],
    };
    const cache = release === 2 ? [{ Key: 'cache', Spec: serviceSpec('a', 'cache') }] : [];
    const Secrets = [{ Name: 'a_key', Data: btoa(`${release}`), Labels: inStack('a') }];
    const Spec = { Services: [web, ...cache], Secrets };
    await bench.root('/stacks/a/deploy', { Spec, Force: true, Prune: true });
  }
  const read = async (path: string) => (await bench.send('cluster', 'GET', path)).text;
  return { ...bench, read };
}

test("a revision's values are for the deployers of the service's owner", async (t) => {
  const { actAs, manager, read } = await deployed(t);
  actAs(user('deployer'));
  assert.match(await read('/stacks/a/spec'), /^\{"Revision":3,.*web:3.*KEY=hidden-canary3/);
  assert.match(await read('/stacks/a/spec?revision=1'), /web:1.*KEY=hidden-canary1/);
  assert.doesNotMatch(await read('/stacks/a/spec?hideValues=1'), /canary/);
  assert.match(await read('/stacks/a/spec?revision=4'), /no revision 4.*stack history a/);
  assert.match(await read('/stacks/nothing/spec'), /stack nothing not found/);
  actAs(user('operator'));
  assert.doesNotMatch(await read('/stacks/a/spec'), /canary/);

  actAs(user('deployer'));
  await manager.control.store.update((tx) => {
    const [service] = tx.find('service', { name: 'a_web' });
    tx.update('service', Service.fromPartial({ ...service, owner: { stack: 'b' } }));
  });
  assert.match(await read('/stacks/a/spec?revision=1'), /web:1.*KEY=\(hidden\)/);
});

test('any two revisions can be compared, in either direction', async (t) => {
  const { actAs, read } = await deployed(t);
  actAs(user('viewer'));
  const changes = async (query: string) =>
    (JSON.parse(await read(`/stacks/a/changes${query}`)) as StackChange[]).flatMap(
      ({ Action, Name, Fields }) =>
        Fields?.map(({ Path, From, To }) => `${Path.replace(/.*\./, '')}: ${From} → ${To}`) ?? [
          `${Action} ${Name}`,
        ],
    );
  assert.deepEqual(await changes('?from=1&to=3'), [
    'remove a_key',
    'create a_key.v3',
    'Image: web:1 → web:3',
    'KEY: (hidden) → (hidden)',
    'pre_start: undefined → migrate',
  ]);
  assert.ok((await changes('')).includes('remove a_cache'), 'the last deploy removed a_cache');
  assert.ok((await changes('?from=3&to=2')).includes('create a_cache'), 'the reverse creates it');
  assert.deepEqual(await changes('?from=2&to=2'), []);
});

test('a list of configs with their usage has the services, and no data', async (t) => {
  const { actAs, root, send } = await world(t);
  const { ID: ConfigID } = await root('/configs/create', { Name: 'site', Data: btoa(CANARY) });
  const File = { Name: '/site', UID: '0', GID: '0', Mode: 0o444 };
  const Configs = [{ ConfigID, ConfigName: 'site', File }];
  const { ID } = await root('/services/create', serviceSpec('a', 'site', { Configs }));
  actAs(user('admin'));
  const { text } = await send('cluster', 'GET', '/configs?usage=1');
  const used = JSON.parse(text).filter((one: { ID: string }) => one.ID === ConfigID);
  assert.deepEqual(used[0].ServiceIDs, [ID]);
  assert.doesNotMatch(text, /"Data"/);
});
