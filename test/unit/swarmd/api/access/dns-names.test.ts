import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SHARED_LABEL } from '../../../../../common/api/access/roles.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { resolveInStore } from '../../../../support/store-dns.ts';
import { serviceSpec, user, world } from './world.ts';

interface Init {
  readonly aliases?: readonly string[];
  readonly networks?: readonly string[];
  readonly hostname?: string;
  readonly replicas?: number;
}

/** The shared network `proxy`, with the admins' service `edge`, which is also on `infra`. */
async function sharedNetwork(t: TestContext) {
  const { root, send, actAs, manager } = await world(t);
  const { store } = manager.control;
  await store.update((tx) => {
    for (const node of [...tx.all('node')]) {
      const description = node.description && { ...node.description, featureLevel: 3 };
      tx.update('node', { ...node, description });
    }
  });
  await root('/networks/create', {
    Name: 'proxy',
    Driver: 'overlay',
    Labels: { [SHARED_LABEL]: '*' },
  });
  await root('/networks/create', { Name: 'infra', Driver: 'overlay' });

  /** Creates or updates `STACK_KEY` with its short name, or a service outside any stack. */
  async function write(role: 'admin' | 'deployer', name: string, init: Init = {}) {
    const { aliases = [], networks = ['proxy'], hostname, replicas = 1 } = init;
    const [stack = '', key = ''] = name.split('_');
    const Networks = networks.map((Target) => ({
      Target,
      Aliases: [...aliases, key].filter(Boolean),
    }));
    const spec = {
      ...serviceSpec(stack, key, { Hostname: hostname }, { Networks }),
      ...(key ? {} : { Name: name, Labels: {} }),
      Mode: { Replicated: { Replicas: replicas } },
    };
    const version = store.view((tx) => tx.find('service', { name })[0]?.meta?.version?.index);
    actAs(role === 'admin' ? undefined : { ...user(role), Stacks: [stack] });
    return send(
      'node',
      'POST',
      version ? `/services/${name}/update?version=${version}` : '/services/create',
      spec,
    );
  }
  async function put(...args: Parameters<typeof write>): Promise<void> {
    const { status, text } = await write(...args);
    assert.ok(status < 300, text);
  }
  async function refused(name: string, init: Init, reason: RegExp): Promise<void> {
    const { status, text } = await write('deployer', name, init);
    assert.equal(status, 403, text);
    assert.match(text, reason);
  }
  const ask = (name: string, ...askers: string[]): string[] =>
    askers.map((asker) => store.view((tx) => resolveInStore(tx, asker, name)).join(' '));
  await put('admin', 'edge', { networks: ['proxy', 'infra'] });
  return { store, put, refused, ask };
}

test('two deployers use the same names on one network, and others keep reaching the first', async (t) => {
  const { put, ask } = await sharedNetwork(t);
  const init = { aliases: ['Site'], hostname: 'www-{{.Task.Slot}}' };
  await put('deployer', 'blog_web', init);
  await put('deployer', 'shop_web', init);
  const names = ['web', 'tasks.web', 'web.proxy', 'site', 'www-1'];
  const askers = ['blog_web', 'shop_web', 'edge'];
  for (const name of names)
    assert.deepEqual(ask(name, ...askers), ['blog_web', 'shop_web', 'blog_web'], name);
  assert.deepEqual(ask('shop_web', ...askers), ['shop_web', 'shop_web', 'shop_web']);

  await put('deployer', 'blog_web', { ...init, replicas: 0 });
  // An admin's update does not make the deployer's names its own.
  await put('admin', 'shop_web', { ...init, replicas: 2 });
  for (const name of names) assert.deepEqual(ask(name, ...askers), ['', 'shop_web', ''], name);
});

test("a deployer captures no admin's name, whichever comes first", async (t) => {
  const { put, ask, refused } = await sharedNetwork(t);
  await put('admin', 'db', { networks: ['infra'] });
  await put('deployer', 'shop_db', { aliases: ['cache', 'queue'] });
  assert.deepEqual(ask('db', 'edge', 'shop_db'), ['db', 'shop_db']);
  assert.deepEqual(ask('cache', 'edge'), ['shop_db']);
  await put('admin', 'ops_redis', { aliases: ['cache', 'shop_old'] });
  assert.deepEqual(ask('cache', 'edge', 'ops_redis', 'shop_db'), [
    'ops_redis',
    'ops_redis',
    'shop_db',
  ]);
  await put('admin', 'queue', { networks: ['infra'] });
  assert.deepEqual(ask('queue', 'edge'), ['queue']);
  await refused('shop_x', { aliases: ['EDGE'] }, /edge on network proxy could shadow/);
  await refused('shop_x', { aliases: ['ops_new'] }, /a service of stack ops/);
  await refused('shop_old', {}, /shop_old on network proxy could shadow/);
});

test("a deployer's domain names reach only its own stack", async (t) => {
  const { put, ask, refused } = await sharedNetwork(t);
  await refused('a_x', { aliases: ['example.com'] }, /an external domain/);
  await put('deployer', 'a_x', { aliases: ['example.com'], networks: ['a_net'] });
  await put('admin', 'monitor', { networks: ['a_net'] });
  assert.deepEqual(ask('example.com', 'a_web', 'monitor'), ['a_x', '']);
  assert.deepEqual(ask('x', 'monitor'), ['a_x']);
});

test('an alias that admins share reaches all its holders, and a short name the own one', async (t) => {
  const { put, ask } = await sharedNetwork(t);
  for (const name of ['blue_web', 'green_web']) await put('admin', name, { aliases: ['peers'] });
  const both = 'blue_web green_web';
  assert.deepEqual(ask('tasks.peers', 'edge', 'blue_web'), [both, both]);
  assert.deepEqual(ask('web', 'edge', 'blue_web'), [both, 'blue_web']);
  await put('admin', 'a_x', { aliases: ['peers'], networks: ['proxy', 'a_net'] });
  assert.deepEqual(ask('peers', 'a_x'), ['a_x']);
});

test('a repeated name is refused while an older node would mix the stacks', async (t) => {
  const { store, put, refused } = await sharedNetwork(t);
  const description = { hostname: 'old', featureLevel: 2, engine: { engineVersion: '0.2.0' } };
  await store.update((tx) => tx.create('node', Node.fromPartial({ id: 'old', description })));
  await put('deployer', 'blog_web');
  await refused('shop_web', {}, /until these nodes are upgraded: old \(0\.2\.0\)/);
  await store.update((tx) => tx.remove('node', 'old'));
  await put('deployer', 'shop_web');
});
