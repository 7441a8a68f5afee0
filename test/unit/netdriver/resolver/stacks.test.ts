import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RecordType } from 'dns-packet';
import { silentLogger } from '../../../../common/log/logger.ts';
import { resolveQuery } from '../../../../netdriver/resolver/answer.ts';
import { FallbackFiles } from '../../../../netdriver/resolver/fallback/files.ts';
import type { NamedEndpoint } from '../../../../netdriver/resolver/name-table.ts';
import { networkTable } from '../../../../netdriver/resolver/network-names.ts';
import { visibleTables } from '../../../../netdriver/resolver/view.ts';
import { StackNames } from '../../../../proto/gen/swarm/dns.ts';
import { tempDir } from '../../../support/cleanup.ts';
import { seededRandom } from '../../../support/seeded-random.ts';

const shop = StackNames.fromPartial({
  stack: 'Shop',
  services: [
    {
      name: 'Shop_db',
      hostname: 'pg-<slot>',
      networks: [{ network: 'Back', aliases: ['db', 'sql'] }],
    },
    { name: 'Shop_web', networks: [{ network: 'proxy', aliases: ['web', 'blog_web'] }] },
  ],
});
const DUAL_STACK = [
  { subnet: '10.0.1.0/24', gateway: '10.0.1.1', ipv6: { subnet: 'fd00::/64', gateway: 'fd00::1' } },
];

function task(name: string, ip: string, aliases: string[], virtualIp = ''): NamedEndpoint {
  const service = { name, aliases, virtualIp, slot: '1', disabled: false, ports: [] };
  return { ip, names: [`${name}.1.id`, ...(name.endsWith('db') ? ['pg-1'] : [])], service };
}

const ownDb = task('Shop_db', '10.0.2.3', ['DB', 'sql'], '10.0.2.2');
const onProxy = [
  task('blog_db', '10.0.1.3', ['db', 'sql', 'db.back'], '10.0.1.2'),
  task('blog_web', '10.0.1.4', ['web']),
  task('Shop_web', '10.0.1.5', ['web', 'blog_web']),
  { ip: '10.0.1.6', names: ['tool', 'pg-2', 'pg-x'] },
];

/** Of a container on `proxy`, which is dual-stack and searched first, and on `Back`. */
function resolverOf(
  stack: StackNames | undefined,
  onBack: NamedEndpoint[],
  driver: 'overlay' | 'bridge' = 'overlay',
) {
  const networks = [
    {
      id: 'p',
      name: 'proxy',
      driver: 'overlay' as const,
      subnets: DUAL_STACK,
      groups: [{ id: '', endpoints: onProxy }],
    },
    { id: 'b', name: 'Back', driver, subnets: [], groups: [{ id: '', endpoints: onBack }] },
  ];
  const byId = new Map(networks.map((network) => [network.id, networkTable(network)]));
  return (name: string, type: RecordType = 'A'): string => {
    const tables = visibleTables({ networks, stack }, (id) => byId.get(id), { name, type });
    const result = resolveQuery(
      { name, type },
      { tables, random: seededRandom(1), keepSingleLabels: false },
    );
    if (result.kind === 'forward') return 'forward';
    return result.answers
      .map((one) => (one.type === 'SRV' ? one.data.target : 'data' in one && one.data))
      .sort()
      .join(' ');
  };
}

test("a stack's own name wins in every form, on any network", () => {
  const ask = resolverOf(shop, [ownDb]);
  for (const name of ['db', 'Db.', 'sql', 'db.back', 'shop_db'])
    assert.equal(ask(name), '10.0.2.2', name);
  for (const name of ['tasks.db', '1.db', 'tasks.db.BACK', 'pg-1'])
    assert.equal(ask(name), '10.0.2.3', name);
  for (const name of ['web', 'web.proxy', 'tasks.web']) assert.equal(ask(name), '10.0.1.5', name);
  assert.equal(ask('_80._tcp.db', 'SRV'), 'Shop_db.1.id.Back');
  assert.equal(ask('web', 'AAAA'), 'fd00::5');
});

test('AAAA does not lead to another stack when the own service has only IPv4', () => {
  assert.equal(resolverOf(shop, [ownDb])('db', 'AAAA'), '');
});

test('an own name without a ready task does not fall through', () => {
  for (const endpoints of [[], [{ ...ownDb, unready: true }]]) {
    const ask = resolverOf(shop, endpoints);
    for (const name of ['db', 'sql', 'tasks.db', 'db.back', 'pg-2'])
      assert.equal(ask(name), 'forward', name);
    assert.equal(ask('_80._tcp.db', 'SRV'), 'forward');
  }
  for (const name of ['1.db', 'pg-1']) assert.equal(resolverOf(shop, [])(name), 'forward', name);
});

test("others' names and addresses still resolve, and no alias hides a full name", () => {
  for (const ask of [resolverOf(shop, [ownDb]), resolverOf(undefined, [ownDb])]) {
    for (const name of ['blog_web', 'tasks.blog_web', 'blog_web.proxy'])
      assert.equal(ask(name), '10.0.1.4', name);
    assert.equal(ask('db.proxy'), '10.0.1.2');
    assert.equal(ask('pg-x'), '10.0.1.6');
    assert.equal(ask('2.1.0.10.in-addr.arpa', 'PTR'), 'blog_db.proxy');
  }
});

test('a container without a stack gets all holders of an alias', () => {
  assert.equal(resolverOf(undefined, [])('web'), '10.0.1.4 10.0.1.5');
});

test("an own task on a bridge wins over another stack's on an overlay", () => {
  const local = { ip: '172.20.0.2', names: ['Shop_db.1.id', 'Shop_db', 'db'], taskOf: 'Shop_db' };
  const ask = resolverOf(shop, [local], 'bridge');
  assert.deepEqual([ask('db'), ask('shop_db')], [local.ip, local.ip]);
});

test("the fallback resolver's manifest keeps each asker's stack, and stores it once", async (t) => {
  const files = new FallbackFiles({ logger: silentLogger }, await tempDir(t));
  const socket = { fd: 3, port: 53, inode: 1 };
  const dns = { nameservers: [], search: [], options: [] };
  const resolvers = [shop, undefined, shop].map((stack, index) => ({
    containerId: `${index}`,
    sockets: { udp: socket, tcp: socket },
    asker: { netns: 'ns', dns, isInternal: false, networks: [], stack },
  }));
  files.writeManifest({ pid: 1, stdinInode: 1, resolvers });
  const stacks = files.readManifest()?.resolvers.map(({ asker }) => asker.stack) ?? [];
  assert.equal(JSON.stringify(stacks), JSON.stringify([shop, undefined, shop]));
  assert.equal(stacks[0], stacks[2]);
});

test("Compose's name of a container leads to the task of that slot", () => {
  const hyphenated = task('my-blog_job-runner', '10.0.2.9', []);
  for (const stack of [shop, undefined]) {
    const ask = resolverOf(stack, [{ ...ownDb, unready: true }, hyphenated]);
    assert.equal(ask('Shop-db-1'), '10.0.2.3');
    assert.equal(ask('my-blog-job-runner-1'), '10.0.2.9');
    assert.equal(ask('blog-web-1', 'AAAA'), 'fd00::4');
    for (const name of ['shop-db-2', 'shop-db', 'db-1', 'shop-db-1.example.com'])
      assert.equal(ask(name), 'forward', name);
  }
});

test("Compose's name hides no container, and does not lead a stack to another's service", () => {
  const container = { ip: '10.0.2.7', names: ['shop-db-1'] };
  assert.equal(resolverOf(shop, [ownDb, container])('shop-db-1'), container.ip);
  const stack = StackNames.fromPartial({
    stack: 'a-b',
    services: [{ name: 'a-b_c', networks: [{ network: 'Back' }] }],
  });
  assert.equal(resolverOf(stack, [task('a_b-c', '10.0.2.8', [])])('a-b-c-1'), 'forward');
});
