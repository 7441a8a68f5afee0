import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type RuleText, rule } from '../../../../../netdriver/kernel/nftables/rule-text.ts';
import { type Ruleset, renderChanges } from '../../../../../netdriver/kernel/nftables/ruleset.ts';
import fc from '../../../../support/fast-check.ts';
import { NftSimulator } from '../../support/nft-simulator.ts';

const services = fc.uniqueArray(fc.integer({ min: 2, max: 12 }), { maxLength: 6 });
const backends = fc.uniqueArray(fc.integer({ min: 20, max: 30 }), { maxLength: 4 });

/** Rulesets of the kind that planners make: chains that maps point to, maps that rules use. */
const rulesets = fc
  .record({ services, backends, extraMap: fc.boolean(), hook: fc.constantFrom(rule`a`, rule`b`) })
  .map(({ services, backends, extraMap, hook }): Ruleset => {
    const chains = Object.fromEntries(
      services.map((n) => [
        `vip-${n}`,
        { rules: backends.map((b) => rule`dnat to 10.0.0.${b + n}`) },
      ]),
    );
    return {
      family: 'ip',
      table: 'swarm',
      maps: {
        services: {
          type: rule`ipv4_addr : verdict`,
          elements: Object.fromEntries(services.map((n) => [`10.0.0.${n}`, rule`goto vip-${n}`])),
        },
        ...(extraMap ? { extra: { type: rule`ifname`, elements: { '"br0"': rule`` } } } : {}),
      },
      chains: {
        ...chains,
        main: {
          hook: rule`type nat hook prerouting priority ${hook};`,
          rules: [rule`ip daddr vmap @services`, ...(extraMap ? [rule`iifname @extra drop`] : [])],
        },
      },
    };
  });

function stateAfter(...scripts: string[]): unknown {
  const nft = new NftSimulator();
  for (const script of scripts) nft.run(script);
  return nft.state();
}

describe('rulesets', () => {
  test('a change leads to the same table as writing it whole', () => {
    fc.assert(
      fc.property(rulesets, rulesets, rulesets, (first, second, third) => {
        const steps = [
          renderChanges([], [first], { fresh: true }),
          renderChanges([first], [second]),
          renderChanges([second], [third]),
        ];
        assert.deepEqual(stateAfter(...steps), stateAfter(renderChanges([], [third])));
      }),
    );
  });

  test('nothing is written when nothing changed', () => {
    fc.assert(fc.property(rulesets, (ruleset) => renderChanges([ruleset], [ruleset]) === ''));
  });

  test('tables of both families change in one transaction', () => {
    fc.assert(
      fc.property(rulesets, rulesets, rulesets, (first, second, third) => {
        const both = (ip: Ruleset, other: Ruleset) => [ip, { ...other, family: 'ip6' } as const];
        const [old, next] = [both(first, second), both(second, third)];
        const changed = stateAfter(renderChanges([], old), renderChanges(old, next));
        assert.deepEqual(changed, stateAfter(renderChanges([], next)));
        assert.ok((renderChanges(old, next).match(/list set/g) ?? []).length <= 1);
      }),
    );
  });

  test('a table that stands there already is replaced', () => {
    fc.assert(
      fc.property(rulesets, rulesets, (first, second) => {
        const replaced = stateAfter(renderChanges([], [first]), renderChanges([], [second]));
        assert.deepEqual(replaced, stateAfter(renderChanges([], [second])));
      }),
    );
  });

  test('rules at the end of a chain are appended without a flush', () => {
    const of = (...rules: RuleText[]): Ruleset[] => [
      { family: 'ip', table: 'swarm', maps: {}, chains: { a: { rules } } },
    ];
    const [one, two] = [rule`dnat to 10.0.0.1`, rule`dnat to 10.0.0.2`];
    const changes = (next: Ruleset[]) => renderChanges(of(one), next).split('\n').slice(1, -2);
    assert.deepEqual(changes(of(one, two)), [`add rule ip swarm a ${two}`]);
    assert.equal(changes(of(two, one))[0], 'flush chain ip swarm a');
    assert.deepEqual(changes(of()), ['flush chain ip swarm a']);
  });

  test('one backend more touches one chain', () => {
    const of = (backends: RuleText): Ruleset => ({
      family: 'ip',
      table: 'swarm',
      maps: {},
      chains: { a: { rules: [rule`dnat to ${backends}`] }, b: { rules: [rule`accept`] } },
    });
    const changes = renderChanges([of(rule`10.0.0.1`)], [of(rule`10.0.0.2`)])
      .split('\n')
      .slice(1, -2);
    assert.deepEqual(changes, ['flush chain ip swarm a', 'add rule ip swarm a dnat to 10.0.0.2']);
  });
});
