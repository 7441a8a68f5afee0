import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { ROUTE_CONFIG_ID } from '../../../../manager/model/routes/config.ts';
import { routeSecretsOf, routesOf } from '../../../../manager/model/routes/hosts.ts';
import { type ControlApi, guardOlderLeader } from '../../../../manager/server/operations.ts';
import { Node } from '../../../../proto/gen/swarm/objects.ts';
import { RouteConfig } from '../../../../proto/gen/swarm/routes.ts';
import {
  NodeRole,
  NodeState,
  PortConfig_Protocol as Protocol,
  PortConfig_PublishMode as PublishMode,
} from '../../../../proto/gen/swarm/types.ts';
import { BCRYPT_HASH, pemFor } from '../../../support/route-secrets.ts';
import type { VirtualClock } from '../../../support/virtual-clock.ts';
import { addPredefined } from '../control-fixture.ts';
import { replicas, type SpecInit, specOf } from '../stacks/limits/fixture.ts';
import { deployOf, service } from '../stacks/models.ts';
import { routed, routesBench } from './routes-fixture.ts';

const publishing = (publishedPort: number, more = {}): SpecInit => ({
  endpoint: { ports: [{ targetPort: 80, publishedPort, ...more }] },
});
const node = (id: string, description = {}) =>
  Node.fromPartial({
    id,
    status: { state: NodeState.READY },
    description: {
      hostname: id,
      engine: { engineVersion: '0.3.0' },
      featureLevel: 3,
      ...description,
    },
  });

test('routes come from the label, whatever a request has in the derived fields', async () => {
  const { create, update, rollBack, stored } = await routesBench();
  const sent = {
    routing: { routes: [{ host: 'sent.test' }] },
    endpoint: { routed: { ports: [1] } },
  };
  const derived = () => {
    const { spec } = stored('a_web');
    return [routesOf(spec).map(({ host }) => host), spec?.endpoint?.routed?.ports];
  };
  const expected = [
    ['a.test', 'b.test', 'c.test'],
    [90, 100],
  ];
  await create('a_web', routed('A.test:100 b.test:90 host=c.test,redirect=a.test', sent));
  assert.deepEqual(derived(), expected);
  await update('a_web', sent);
  assert.deepEqual(derived(), [[], undefined]);
  await rollBack('a_web');
  assert.deepEqual(derived(), expected);
});

test('a label of an older release stays inert until it changes', async () => {
  const { create, update, store, stored, warnings } = await routesBench();
  await create('a_web');
  for (const label of ['any text', 'a.test:80']) {
    await store.update((tx) =>
      tx.update('service', { ...stored('a_web'), spec: specOf('a_web', routed(label)) }),
    );
    await update('a_web', routed(label, replicas(2)));
    assert.equal(stored('a_web').spec?.routing, undefined);
    assert.match(warnings('a_web'), /an older release stored it/);
  }
  await update('a_web', routed('a.test:81'));
  assert.equal(routesOf(stored('a_web').spec).length, 1);
});

test('routes require level 3 on workers, and are not forwarded to an older leader', async () => {
  const { create, store } = await routesBench();
  await store.update((tx) => tx.create('node', node('old', { featureLevel: 2 })));
  const refusal = /a route requires feature level 3 on all nodes: upgrade old/;
  await assert.rejects(create('a_web', routed('a.test:80')), refusal);
  const follower = guardOlderLeader({} as ControlApi, { store, leaderId: 'old' });
  const spec = specOf('app_web', routed('a.test:80'));
  await assert.rejects(follower.createService({ spec }), refusal);
  await assert.rejects(follower.deployStack(deployOf([service('web', { spec })])), refusal);
});

test('a check path requires level 5 on managers only', async () => {
  const { create, store } = await routesBench();
  await store.update((tx) => tx.create('node', node('old', { featureLevel: 4 })));
  await create('a_web', routed('a.test:80,check=/up'));
  await store.update((tx) =>
    tx.update('node', { ...tx.get('node', 'old')!, role: NodeRole.MANAGER }),
  );
  await assert.rejects(
    create('a_api', routed('b.test:80,check=/up')),
    /check= requires feature level 5 on all managers: upgrade old/,
  );
});

test('routes that cannot work are refused', async () => {
  const bench = await routesBench();
  const paths = (prefix: string) =>
    Array.from({ length: 100 }, (_, i) => `full.test/${prefix}${i}:80`).join(' ');
  await addPredefined(bench, 'host');
  for (const name of ['a_x', 'a_y']) await bench.create(name, routed(paths(name)));
  await bench.create('a_web', routed('a.example.com:80,tls=internal'));
  for (const [init, cause] of [
    [routed('b.test:80', { mode: { $case: 'globalJob', globalJob: {} } }), /a job cannot/],
    [routed('b.test:80', { task: { networks: [{ target: 'host' }] } }), /host network/],
    [routed('A.example.com.:81'), /already in use by service a_web/],
    [routed('a.example.com/x:80,tls=acme'), /a_web has tls=internal and .* a_new has tls=acme/],
    [routed('*.example.com:80'), /wildcard host .* cannot use tls=acme/],
    [routed('b.test:80,cert=none'), /secret not found: none/],
    [routed('full.test:80'), /201 is over the limit/],
  ] as const)
    await assert.rejects(bench.create('a_new', init), cause);
  await bench.create('a_new', routed('a.example.com/x:80 a.example.com/y:80,tls=off *.a.test:80'));
  assert.equal(bench.warnings('a_new'), '');
});

test('no rollback takes back a route, or a host of another owner', async () => {
  const { create, update, rollBack, automaticRollback } = await routesBench();
  await create('a_web', routed('a.test/api:80'));
  await update('a_web', {});
  assert.equal(automaticRollback('a_web'), '');
  await create('b_web', routed('a.test/api:80'));
  await assert.rejects(rollBack('a_web'), /in use by service b_web/);
  assert.match(automaticRollback('a_web'), /in use by service b_web/);
  await update('b_web', routed('a.test:80'));
  assert.match(automaticRollback('a_web'), /belongs to stack b/);
});

test('misplaced labels and unagreed ACME terms get a warning', async () => {
  const { create, update, store, warnings } = await routesBench();
  await create('a_web', { annotations: { labels: { 'swarm.route': 'a.test:80' } } });
  assert.match(warnings('a_web'), /did you mean swarm\.routes/);
  const container = { image: 'web', labels: { [ROUTES_LABEL]: 'a.test:80' } };
  await update('a_web', { task: { runtime: { $case: 'container', container } } });
  assert.match(warnings('a_web'), /as a service label/);
  await update('a_web', routed('a.example.com:80'));
  assert.match(warnings('a_web'), /swarmctl route config --acme-agree-terms/);
  const config = RouteConfig.fromPartial({
    id: ROUTE_CONFIG_ID,
    spec: { acme: { termsAgreed: true } },
  });
  await store.update((tx) => tx.create('routeConfig', config));
  assert.equal(warnings('a_web'), '');
});

test('entry ports and published ports exclude each other while a route exists', async () => {
  const { create, update, rollBack, automaticRollback } = await routesBench();
  await create('a_proxy', publishing(443));
  await assert.rejects(
    create('a_web', routed('a.test:80')),
    /route a\.test .* HTTPS port 443\/tcp is published by service a_proxy/,
  );
  await assert.rejects(update('a_proxy', routed('b.test:80', publishing(443))), /cannot publish/);
  await update('a_proxy', routed('b.test:80'));
  assert.equal(automaticRollback('a_proxy'), '');
  await create('a_web', routed('a.test:80', publishing(443, { protocol: Protocol.UDP })));
  const refusal = /a_proxy cannot publish .* 443\/tcp: route a\.test of service a_web/;
  await assert.rejects(rollBack('a_proxy'), refusal);
  assert.match(automaticRollback('a_proxy'), refusal);
});

test('daemon listeners and host-mode ports clash only on entry nodes', async () => {
  const { create, update, store } = await routesBench();
  await store.update((tx) => {
    tx.create('node', node('edge'));
    tx.create('node', node('inner', { listeners: [{ name: 'dashboard', port: 443 }] }));
  });
  await assert.rejects(create('a_web', routed('a.test:80')), /dashboard listener of node inner/);
  const config = RouteConfig.fromPartial({
    id: ROUTE_CONFIG_ID,
    spec: { constraints: ['node.id==edge'] },
  });
  await store.update((tx) => tx.create('routeConfig', config));
  await create('a_web', routed('a.test:80'));
  const port = publishing(80, { publishMode: PublishMode.HOST });
  await create('a_proxy', { ...port, task: { placement: { constraints: ['node.id==inner'] } } });
  await assert.rejects(update('a_proxy', port), /cannot publish/);
});

test('a certificate is validated only when a request changes it or its host', async () => {
  const { create, update, rollBack, secret, context } = await routesBench();
  await secret('pem', await pemFor('*.a.test', { to: context.clock.now() + 1_000 }));
  await assert.rejects(
    create('a_web', routed('a.test:80,cert=pem')),
    /secret pem: .* not for a\.test/,
  );
  await create('a_web', routed('x.a.test:80,cert=pem'));
  await (context.clock as VirtualClock).advance(2_000);
  await update('a_web', routed('x.a.test:81,cert=pem'));
  await assert.rejects(update('a_web', routed('y.a.test:80,cert=pem')), /expired/);
  await update('a_web', {});
  await assert.rejects(rollBack('a_web'), /expired/);
});

test("a short name means the stack's own secret, which is then in use", async () => {
  const { create, update, rollBack, secret, stored, control } = await routesBench();
  await secret('users', 'ann:plain');
  const id = await secret('a_users', `ann:${BCRYPT_HASH}`);
  await assert.rejects(create('b_web', routed('b.test:80,basic-auth=users')), /plain-text/);
  await create('a_web', routed('a.test:80,basic-auth=users'));
  assert.deepEqual(routeSecretsOf(stored('a_web').spec), [{ name: 'a_users', id }]);
  await assert.rejects(control.removeSecret({ id }), /in use by the following service: a_web/);
  await update('a_web', {});
  await control.removeSecret({ id });
  await assert.rejects(rollBack('a_web'), /removed secret a_users/);
});
