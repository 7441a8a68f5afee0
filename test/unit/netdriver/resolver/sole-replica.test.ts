import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RecordType } from 'dns-packet';
import { resolveQuery } from '../../../../netdriver/resolver/answer.ts';
import type { NamedEndpoint } from '../../../../netdriver/resolver/name-table.ts';
import { networkTable } from '../../../../netdriver/resolver/network-names.ts';
import { visibleTables } from '../../../../netdriver/resolver/view.ts';
import { StackNames } from '../../../../proto/gen/swarm/dns.ts';
import { seededRandom } from '../../../support/seeded-random.ts';

const [VIP, OWN, OTHER] = ['10.0.1.2', '10.0.1.3', '10.0.1.4'];
const aliases = ['api', 'named', 'pool'];
const shop = StackNames.fromPartial({
  stack: 'shop',
  services: [
    { name: 'shop_api', networks: [{ network: 'back', aliases, shared: ['named'] }] },
    { name: 'shop_spare', networks: [{ network: 'back', aliases: ['pool'] }] },
  ],
});
const subnets = [
  { subnet: '10.0.1.0/24', gateway: '10.0.1.1', ipv6: { subnet: 'fd00::/64', gateway: 'fd00::1' } },
];

function task(ip: string, change: Partial<NamedEndpoint['service']> = {}): NamedEndpoint {
  const service = {
    name: 'shop_api',
    aliases,
    virtualIp: VIP,
    slot: '1',
    disabled: false,
    ports: [],
  };
  return { ip, names: [`task-${ip}`], service: { ...service, ...change } };
}

function resolverOf(stack: StackNames | undefined, ...endpoints: NamedEndpoint[]) {
  const network = { id: 'b', name: 'back', driver: 'overlay', subnets } as const;
  const table = networkTable({ ...network, groups: [{ id: '', endpoints }] });
  const networks = [{ ...network, soleReplica: { ip: OWN, service: 'shop_api', aliases } }];
  return (name: string, type: RecordType = 'A'): string => {
    const tables = visibleTables({ networks, stack }, () => table, { name, type });
    const result = resolveQuery(
      { name, type },
      { tables, random: seededRandom(1), keepSingleLabels: false },
    );
    return result.kind === 'forward'
      ? 'forward'
      : result.answers.map((one) => 'data' in one && one.data).join();
  };
}

for (const [title, stack] of [
  ['a stack', shop],
  ['a plain service', undefined],
] as const) {
  test(`the sole replica of ${title} resolves its service to itself until a task is ready`, () => {
    const ask = resolverOf(stack, { ...task(OWN), unready: true });
    for (const name of ['api', 'API.', 'shop_api', 'named', 'api.back', 'shop_api.back'])
      assert.deepEqual([ask(name), ask(name, 'AAAA')], [OWN, 'fd00::3'], name);
    assert.equal(ask('tasks.api'), 'forward');
    assert.equal(ask('_80._tcp.api', 'SRV'), 'forward');
    const cases = [
      [task(OWN, { starting: true }), OWN],
      [task(OTHER, { disabled: true }), OWN],
      [{ ...task(OTHER), retiring: true }, OWN],
      [task(OWN), VIP],
      [task(OTHER), VIP],
      [task(OTHER, { virtualIp: '' }), OTHER],
    ] as const;
    for (const [known, expected] of cases)
      assert.equal(resolverOf(stack, known)('api'), expected, JSON.stringify(known));
  });
}

test("another stack's namesake does not answer for it, and an alias of several services is unchanged", () => {
  const ask = resolverOf(shop, task(OTHER, { name: 'blog_api' }));
  assert.deepEqual([ask('api'), ask('named'), ask('pool')], [OWN, OWN, 'forward']);
});
