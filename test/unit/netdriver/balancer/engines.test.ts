import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { clientSlots } from '../../../../netdriver/balancer/client-slots.ts';
import { ipvsChanges, ipvsServices } from '../../../../netdriver/balancer/ipvs.ts';
import { BalancerRules } from '../../../../netdriver/balancer/rules.ts';
import type { BalancerPlan } from '../../../../netdriver/balancer/types.ts';
import { unpaced } from '../../../../netdriver/base/steps.ts';
import { renderChanges } from '../../../../netdriver/kernel/nftables/ruleset.ts';
import type { IpvsOp, IpvsService } from '../../../../netdriver/kernel/types.ts';
import fc from '../../../support/fast-check.ts';
import { balancerRuleset } from '../support/full-plan.ts';
import { NftSimulator } from '../support/nft-simulator.ts';

const backends = fc.uniqueArray(fc.integer({ min: 10, max: 20 }), { maxLength: 5 }).chain((hosts) =>
  fc.tuple(
    ...hosts.map((host) =>
      fc.record({
        ip: fc.constant(`10.0.1.${host}`),
        weight: fc.integer({ min: 0, max: 3 }),
      }),
    ),
  ),
);
const plans: fc.Arbitrary<BalancerPlan> = fc.record({
  address: fc.constant('10.0.1.254'),
  // Rules of source hashing are long.
  scheduler: fc.constantFrom('rr', 'rr', 'rr', 'rr', 'sh'),
  mtu: fc.constant(1450),
  services: fc.uniqueArray(
    fc.record({ vip: fc.integer({ min: 2, max: 6 }).map((n) => `10.0.1.${n}`), backends }),
    { maxLength: 4, selector: (service) => service.vip },
  ),
  ports: fc
    .uniqueArray(
      fc.record({
        protocol: fc.constantFrom('tcp', 'udp'),
        port: fc.integer({ min: 80, max: 83 }),
        snat: fc.boolean(),
        backends,
        on: fc.constantFrom(undefined, '250.0.1.2', '250.0.1.3'),
      }),
      { maxLength: 4, selector: (port) => `${port.protocol} ${port.port} ${port.on}` },
    )
    .map((ports) =>
      ports.map(({ on, ...port }) =>
        on ? { ...port, on: { places: ['10.9.0.1'], address: on } } : port,
      ),
    ),
});

const plan = (init: Partial<BalancerPlan>): BalancerPlan => ({
  address: '10.0.1.254',
  scheduler: 'rr',
  mtu: 1450,
  services: [],
  ports: [],
  ...init,
});

describe('balancing with nftables', () => {
  test('weights are shares of the numbers that are drawn', () => {
    const ruleset = balancerRuleset(
      plan({
        services: [
          {
            vip: '10.0.1.2',
            backends: [
              { ip: '10.0.1.10', weight: 1 },
              { ip: '10.0.1.11', weight: 3 },
              { ip: '10.0.1.12', weight: 0 },
            ],
          },
        ],
      }),
    );
    const draw = 'ip daddr 10.0.1.2 meta mark set numgen inc mod 4 offset 0 goto backends';
    assert.deepEqual(ruleset.chains['vips-258']?.rules, [draw]);
    assert.deepEqual(ruleset.maps['backends']?.elements, {
      '10.0.1.2 . 0': '10.0.1.10',
      '10.0.1.2 . 1': '10.0.1.11',
      '10.0.1.2 . 2': '10.0.1.11',
      '10.0.1.2 . 3': '10.0.1.11',
      '10.0.1.2 . 4': '10.0.1.10',
      '10.0.1.2 . 5': '10.0.1.11',
      '10.0.1.2 . 6': '10.0.1.11',
    });
    assert.deepEqual(ruleset.maps['vips']?.elements, { '0.0.1.2': 'jump vips-258' });
  });

  test('a chain is not rewritten when a backend is replaced', () => {
    const rules = new BalancerRules({ byIpvs: false });
    const chains = [10, 11, 12, 13].map((host) => {
      const backends = [host, 20, 21].map((one) => ({ ip: `10.0.1.${one}`, weight: 1 }));
      rules.set('web', plan({ services: [{ vip: '10.0.1.2', backends }] }));
      return unpaced(rules.takeParts()).get('ip vips-258');
    });
    assert.ok(chains[0], 'no chain');
    for (const chain of chains) assert.deepEqual(chain, chains[0]);
  });

  test('a source hash draws by the client, with the same seed everywhere', () => {
    const backends = ['10.0.1.10', '10.0.1.11'].map((ip) => ({ ip, weight: 1 }));
    const service = { vip: '10.0.1.2', backends };
    const ruleset = balancerRuleset(plan({ scheduler: 'sh', services: [service] }));
    assert.match(
      ruleset.chains['vips-258']?.rules[0] ?? '',
      / meta mark set jhash ip saddr mod 1024 seed 1 offset 0 goto backends$/,
    );
    assert.deepEqual(
      Object.values(ruleset.maps['backends']?.elements ?? {}),
      clientSlots(backends),
    );
  });

  test('a service without a live backend refuses', () => {
    const service = { vip: '10.0.1.2', backends: [{ ip: '10.0.1.10', weight: 0 }] };
    const ruleset = balancerRuleset(plan({ services: [service] }));
    assert.deepEqual(ruleset.maps['vips']?.elements, {});
    // Before the connection tracker keeps the flow, which it does at the end of the hook.
    assert.match(ruleset.chains['input']?.hook ?? '', /^type filter hook input priority \d+;/);
    assert.deepEqual(ruleset.chains['input']?.rules, ['meta l4proto { udp, sctp } reject']);
    assert.deepEqual(ruleset.chains['forward']?.rules, [
      'ct direction original ct status & dnat == 0 reject',
    ]);
  });

  test('every change is a transaction that nft takes', () => {
    fc.assert(
      fc.property(fc.array(plans, { minLength: 1, maxLength: 4 }), ([first, ...rest]) => {
        assert.ok(first);
        const nft = new NftSimulator();
        let ruleset = balancerRuleset(first);
        nft.run(renderChanges([], [ruleset], { fresh: true }));
        for (const next of rest) {
          nft.run(renderChanges([ruleset], [balancerRuleset(next)]));
          ruleset = balancerRuleset(next);
        }
        const whole = new NftSimulator();
        whole.run(renderChanges([], [ruleset]));
        assert.deepEqual(nft.state(), whole.state());
      }),
    );
  });
});

describe('the slots of clients', () => {
  const sharesOf = (slots: readonly string[]) => {
    const counts = new Map<string, number>();
    for (const ip of slots) counts.set(ip, (counts.get(ip) ?? 0) + 1);
    return counts;
  };
  const some = fc.uniqueArray(fc.integer({ min: 2, max: 254 }), { minLength: 2, maxLength: 20 });
  const backendsAt = (hosts: readonly number[]) =>
    hosts.map((host) => ({ ip: `10.0.1.${host}`, weight: 1 }));

  test('a backend that goes moves its own clients alone', () => {
    fc.assert(
      fc.property(some, (hosts) => {
        const [gone, ...rest] = backendsAt(hosts);
        const before = clientSlots(backendsAt(hosts));
        const after = clientSlots(rest);
        for (const [slot, ip] of before.entries()) {
          if (ip === gone?.ip) assert.notEqual(after[slot], ip);
          else assert.equal(after[slot], ip);
        }
      }),
    );
  });

  test('backends share by their weights, whatever their order', () => {
    const backends = [
      { ip: '10.0.1.3', weight: 1 },
      { ip: '10.0.1.4', weight: 2 },
      { ip: '10.0.1.5', weight: 1 },
    ];
    const slots = clientSlots(backends);
    assert.deepEqual(clientSlots([...backends].reverse()), slots);
    for (const { ip, weight } of backends) {
      const share = (sharesOf(slots).get(ip) ?? 0) / slots.length;
      assert.ok(Math.abs(share - weight / 4) < 0.05, `${ip} has ${share}`);
    }
  });
});

/** What IPVS has after some changes, as the kernel takes them: nothing is there twice, nothing missing. */
function afterChanges(old: readonly IpvsService[], ops: readonly IpvsOp[]): IpvsService[] {
  const table = new Map(
    old.map((service) => [service.mark, { ...service, weights: new Map(service.weights) }]),
  );
  for (const op of ops) {
    if (op.op === 'set-timeout') continue;
    const service = table.get(op.mark);
    if (op.op === 'add-service') {
      assert.ok(!service);
      table.set(op.mark, { mark: op.mark, isIpv6: op.isIpv6, weights: new Map() });
      continue;
    }
    assert.ok(service);
    if (op.op === 'del-service') table.delete(op.mark);
    else {
      assert.equal(service.weights.has(op.address), op.op !== 'add-destination');
      if (op.op === 'del-destination') service.weights.delete(op.address);
      else service.weights.set(op.address, op.weight);
    }
  }
  return [...table.values()];
}

describe('balancing with IPVS', () => {
  const backends = [
    { ip: '10.0.1.10', weight: 1 },
    { ip: '10.0.1.11', weight: 1, backup: true } as const,
  ];

  test('changes lead to the same services as starting anew', () => {
    const sorted = (services: readonly IpvsService[]) =>
      services
        .map(({ mark, weights }) => ({ mark, weights: [...weights].sort() }))
        .sort((a, b) => a.mark - b.mark);
    fc.assert(
      fc.property(plans, plans, (...both) => {
        const [old, next] = both.map(ipvsServices) as [IpvsService[], IpvsService[]];
        const { first, last } = ipvsChanges(old, next);
        assert.deepEqual(sorted(afterChanges(old, [...first, ...last])), sorted(next));
      }),
    );
  });

  test('rules mark connections of TCP, and lead all else themselves', () => {
    const service = plan({
      services: [{ vip: '10.0.1.2', backends }],
      ports: [
        { protocol: 'udp', port: 53, snat: false, backends },
        { protocol: 'tcp', port: 80, last: 89, snat: false, backends },
      ],
    });
    const { chains } = balancerRuleset(service, { byIpvs: true });
    assert.deepEqual(chains['vips-258']?.rules, [
      'ip daddr 10.0.1.2 meta l4proto tcp ct mark set 1 meta mark set 167772418 accept',
      'ip daddr 10.0.1.2 meta mark set numgen inc mod 1 offset 0 goto backends',
    ]);
    assert.deepEqual(chains['ports-32']?.rules, [
      `udp dport 53 meta mark set numgen inc mod 1 offset ${53 << 16} goto port_backends`,
    ]);
    assert.equal(chains['ports-64']?.rules[0], 'tcp dport 80-89 meta mark set 80 accept');
    const weights = new Map([
      ['10.0.1.10', 1],
      ['10.0.1.11', 0],
    ]);
    assert.deepEqual(ipvsServices(service), [
      { mark: 0x0a000102, isIpv6: false, weights },
      { mark: 80, isIpv6: false, weights },
    ]);
  });

  test('a source hash is left to the rules, which all nodes have', () => {
    const service = plan({ scheduler: 'sh', services: [{ vip: '10.0.1.2', backends }] });
    assert.deepEqual(ipvsServices(service), []);
    assert.deepEqual(balancerRuleset(service, { byIpvs: true }), balancerRuleset(service));
  });
});
