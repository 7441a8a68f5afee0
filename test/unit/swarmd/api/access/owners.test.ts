import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Caller, SHARED_LABEL } from '../../../../../common/api/access/roles.ts';
import { User } from '../../../../../proto/gen/swarm/users.ts';
import { labelsOf } from '../../../manager/access/owners/bench.ts';
import { inStack, serviceSpec, upgradeNodes, user, world } from './world.ts';

const ADMIN = undefined;
const A = user('deployer');
const B = { ...A, Stacks: ['b'] };
const UNSCOPED = { ...A, Stacks: undefined };

test('ownership', async (t) => {
  const { send, actAs, root, manager } = await world(t);
  await upgradeNodes(manager);
  const call = async (who: Caller | undefined, route: string, body?: object) => {
    const [method = '', path = ''] = route.split(' ');
    actAs(who);
    const { status, text } = await send('node', method, path, body);
    return status < 300 ? 'ok' : `${status} ${text}`;
  };
  const inspect = async (path: string) => (await manager.call('GET', path)).json;
  const relabel = async (who: Caller | undefined, path: string, Labels: object) => {
    const { Spec, Version } = await inspect(path);
    return call(who, `POST ${path}/update?version=${Version.Index}`, { ...Spec, Labels });
  };

  for (const Kind of ['secret', 'config']) {
    const create = (who: Caller | undefined, Name: string) =>
      call(who, `POST /${Kind}s/create`, {
        Name,
        Labels: labelsOf(Name, who?.Stacks?.[0]),
        Data: btoa(Name),
      });
    const rotate = (who: Caller | undefined, name: string, data: string) =>
      call(who, `POST /${Kind}s/${name}/rotate`, { Data: btoa(data) });

    await t.test(`only the owner adds versions of a ${Kind}`, async () => {
      assert.match(await create(A, 'a_key.v2'), /^403.*does not exist/);
      assert.equal(await create(ADMIN, 'a_key'), 'ok');
      assert.match(await create(A, 'a_key.v2'), /^403.*belongs to the admins/);
      assert.match(await rotate(A, 'a_key', 'two'), /^403/);
      assert.equal(await create(A, 'a_key2'), 'ok');
      assert.match(await relabel(A, `/${Kind}s/a_key2`, labelsOf('a_key.v2', 'a')), /^403/);
      // The series keeps its name when version 1 is gone.
      assert.equal(await rotate(UNSCOPED, 'a_key', 'two'), 'ok');
      assert.equal(await call(ADMIN, `DELETE /${Kind}s/a_key`), 'ok');
      for (const name of ['a_key', 'a_KEY', 'a_key.v3'])
        assert.match(await create(A, name), /belongs to the admins/);
    });

    await t.test(`an admin's ${Kind} does not join a deployer's series`, async () => {
      for (const name of ['a_first', 'a_first.v2']) assert.equal(await create(A, name), 'ok');
      assert.equal(await call(A, `DELETE /${Kind}s/a_first`), 'ok');
      assert.match(await create(ADMIN, 'a_first'), /^409.*belongs to stack a/);
    });

    await t.test(`a stack rotates a ${Kind} that was handed to it`, async () => {
      await create(ADMIN, 'tls');
      await root('/owners/set', { Kind, Name: 'tls', Stack: 'a' });
      await root('/owners/share', { Kind, Name: 'tls', Stacks: ['b'] });
      assert.equal(await rotate(A, 'tls', 'two'), 'ok');
      assert.match(await rotate(B, 'tls', 'three'), /^403/);
      assert.deepEqual((await inspect(`/${Kind}s/tls.v2`)).Owner, {
        Stack: 'a',
        SharedWith: ['b'],
      });
      await root('/owners/set', { Kind, Name: 'tls', Admins: true });
      for (const name of ['tls', 'tls.v2'])
        assert.match(await call(A, `DELETE /${Kind}s/${name}`), /^403/);
    });
  }

  await t.test("only an admin's label change hands an object over", async () => {
    for (const path of ['/services/a_web', '/configs/a_config']) {
      assert.match(await relabel({ ...A, Stacks: ['a', 'b'] }, path, inStack('b')), /^403/);
      assert.equal(await relabel(UNSCOPED, path, inStack('b')), 'ok');
      assert.match(await call(B, `DELETE ${path}`), /^403/);
      assert.equal(await relabel(A, path, inStack('a')), 'ok');
      assert.equal(await relabel(ADMIN, path, inStack('b')), 'ok');
      assert.match(await call(A, `DELETE ${path}`), /^403/);
      assert.equal(await call(B, `DELETE ${path}`), 'ok');
    }
  });

  await t.test("sharing overrides a network's label", async () => {
    const target = { Kind: 'network', Name: 'proxy' };
    await root('/networks/create', {
      Name: 'proxy',
      Driver: 'overlay',
      Labels: { [SHARED_LABEL]: '*' },
    });
    const join = (name: string) =>
      call(
        A,
        'POST /services/create',
        serviceSpec('a', name, {}, { Networks: [{ Target: 'proxy' }] }),
      );
    assert.equal(await join('one'), 'ok');
    assert.match(
      await call(ADMIN, 'POST /owners/unshare', { ...target, Stacks: ['a'] }),
      /all stacks/,
    );
    await root('/owners/unshare', { ...target, Stacks: ['*'] });
    assert.match(await join('two'), /^403.*not shared with stack a/);
    await root('/owners/share', { ...target, Stacks: ['a'] });
    assert.equal(await join('two'), 'ok');
  });

  await t.test("the plain API warns an admin of another stack's network", async () => {
    const spec = serviceSpec('ops', 'probe', {}, { Networks: [{ Target: 'b_net' }] });
    assert.match(`${(await root('/services/create', spec)).Warnings}`, /b_net belongs to stack b/);
  });

  await t.test("a user's list reserves the names of a stack that is not deployed yet", async () => {
    const spec = { annotations: { name: 'bob' }, role: 'deployer', stacks: ['a_x', 'A'] };
    await manager.control.store.update((tx) =>
      tx.create('user', User.fromPartial({ id: 'bob', spec })),
    );
    const create = (stack: string, name: string) =>
      call({ ...A, Stacks: [stack] }, 'POST /services/create', serviceSpec(stack, name));
    for (const name of ['x_db', 'X_db'])
      assert.match(await create('a', name), /reserved for stack a_x/);
    assert.match(await create('A', 'db'), /reserved for stack a/);
    assert.equal(await create('a', 'db'), 'ok');
    assert.equal(await create('a_x', 'db'), 'ok');
  });

  await t.test('invalid changes are refused with the reason', async () => {
    const Stacks = Array.from({ length: 257 }, (_, index) => `s${index}`);
    for (const [verb, body, expected] of [
      ['set', {}, /^400.*either Stack or Admins/],
      ['set', { Stack: '*' }, /^400.*not a stack name/],
      ['set', { Kind: 'node', Admins: true }, /^400.*Kind must be/],
      ['set', { Name: 'missing', Admins: true }, /^404/],
      ['share', { Kind: 'service', Stacks: ['b'] }, /^400.*cannot be shared/],
      ['share', { Stacks }, /^400.*256/],
    ] as const) {
      const sent = { Kind: 'secret', Name: 'a_secret', ...body };
      assert.match(await call(ADMIN, `POST /owners/${verb}`, sent), expected);
    }
  });
});
