import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inStack, user, world } from './world.ts';

test('the policy applies to a write that the cluster API proxies', async (t) => {
  const { actAs, send } = await world(t);
  actAs(user('deployer'));
  const create = async (Name: string, stack: string) => {
    const body = { Name, Driver: 'overlay', Labels: inStack(stack) };
    return (await send('cluster', 'POST', '/networks/create', body)).status;
  };
  assert.equal(await create('b_new', 'b'), 403);
  assert.equal(await create('host2/b_new', 'b'), 403);
  assert.equal(await create('a_new', 'a'), 201);
});
