import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SHARED_LABEL } from '../../../../common/api/access/roles.ts';
import { encodeCaller } from '../../../../manager/admission/origin.ts';
import { routesOf } from '../../../../manager/model/routes/hosts.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../proto/gen/swarm/control.ts';
import { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import { BCRYPT_HASH } from '../../../support/route-secrets.ts';
import { deployer, replicas } from '../stacks/limits/fixture.ts';
import { routed, routesBench } from './routes-fixture.ts';

const A = deployer('a');

test('a deployer routes granted domains, and the hosts that its stack has', async () => {
  const { create, update, updateAs, limit } = await routesBench();
  await create('a_web', routed('given.test:80'));
  await create('a_api', routed('given.test/api:80'), A);
  await assert.rejects(
    create('a_new', routed('x.given.test:80'), A),
    /"swarmctl stack limits set a --domains x\.given\.test"/,
  );
  await limit('a', { domains: { names: ['A.test.'] } });
  await create('a_new', routed('a.test:80 x.y.a.test:80 *.a.test:80'), A);
  await assert.rejects(
    updateAs(A, 'a_new', routed('nota.test:80')),
    /--domains a\.test,nota\.test"/,
  );
  for (const name of ['a_web', 'a_api']) await update(name, {});
  await assert.rejects(updateAs(A, 'a_web', {}, Rollback.PREVIOUS), /outside the domains/);
});

test("a grant does not extend to another owner's host", async () => {
  const { create, updateAs, limit } = await routesBench();
  await limit('a', { domains: { names: ['test'] } });
  await create('b_web', routed('www.b.test:80 *.apps.test:80 both.test:80'));
  await create('a_web', routed('both.test/a:80'));
  for (const [label, message] of [
    ['www.b.test/a:80', /www\.b\.test belongs to stack b/],
    ['*.b.test:80', /overlaps www\.b\.test/],
    ['x.apps.test:80', /overlaps \*\.apps\.test/],
    ['both.test/more:80', /adds the path/],
    ['both.test/a:80,tls=acme', /sets the certificate/],
    ['both.test/a:80,hsts', /sets HSTS/],
  ] as const)
    await assert.rejects(updateAs(A, 'a_web', routed(label)), {
      code: 'SWM_PERMISSION_DENIED',
      message,
    });
  await updateAs(A, 'a_web', routed('both.test/a:81,strip-prefix other.b.test:80'));
});

test("a route's secret must be owned or shared, except to scale the service", async () => {
  const { create, updateAs, secret, stored } = await routesBench();
  const users = `ann:${BCRYPT_HASH}`;
  const using = (name: string) => `a.test:80,basic-auth=${name}`;
  const id = await secret('private', users);
  await secret('shared', users, { [SHARED_LABEL]: 'a' });
  await secret('a_own', users);
  await create('a_web', routed(using('private'), { endpoint: {} }));
  const operator = RequestOrigin.fromPartial({
    caller: encodeCaller({ Name: 'ops', Role: 'operator', Via: 'token' }),
  });
  for (const origin of [A, operator])
    await updateAs(origin, 'a_web', routed(using('private'), { ...replicas(2), endpoint: {} }));
  assert.equal(routesOf(stored('a_web').spec)[0]?.basicAuth?.id, id);
  await assert.rejects(
    updateAs(operator, 'a_web', routed('a.test:80', { endpoint: {} })),
    /permission denied/,
  );
  for (const name of ['shared', 'own']) await updateAs(A, 'a_web', routed(using(name)));
  for (const name of ['private', id])
    await assert.rejects(
      updateAs(A, 'a_web', routed(using(name))),
      /secret private belongs to the admins/,
    );
});
