import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type RuleText, rule } from '../../../../../netdriver/kernel/nftables/rule-text.ts';
import type { Ruleset } from '../../../../../netdriver/kernel/nftables/ruleset.ts';
import { TableWriter } from '../../../../../netdriver/kernel/nftables/table-writer.ts';
import { NftSimulator } from '../../support/nft-simulator.ts';

const ruleset = (...rules: RuleText[]): Ruleset => ({
  family: 'ip',
  table: 'swarm',
  maps: {},
  chains: { c: { rules } },
});

/** nft that takes its time, and fails when told to. */
function slowNft() {
  const nft = new NftSimulator();
  const scripts: string[] = [];
  const state = { failNext: false };
  const kernel = {
    async nft(_netns: string, script: string) {
      scripts.push(script);
      await new Promise((resolve) => setImmediate(resolve));
      if (state.failNext) {
        state.failNext = false;
        throw new Error('nft failed');
      }
      nft.run(script);
    },
    nftTable: async (_netns: string, name: string) => nft.table(name),
    async removeNftTable(_netns: string, name: string) {
      nft.tables.delete(name);
    },
  };
  const rules = () => [...nft.tables.values()].map((table) => table.chains.get('c')?.rules);
  return { kernel, scripts, state, rules, nft };
}

describe('a table writer', () => {
  test('turns a burst into two transactions, the last of which holds', async () => {
    const { kernel, scripts, rules } = slowNft();
    const writer = new TableWriter({ kernel }, { netns: 'x', fresh: true });
    await Promise.all([rule`a`, rule`b`, rule`c`, rule`d`].map((one) => writer.set(ruleset(one))));
    assert.equal(scripts.length, 2);
    assert.deepEqual(rules(), [['d']]);
  });

  test('writes the table whole after a failure, and tells the callers of that run', async () => {
    const { kernel, state, rules } = slowNft();
    const writer = new TableWriter({ kernel }, { netns: 'x', fresh: true });
    state.failNext = true;
    const [failed, next] = [writer.set(ruleset(rule`b`)), writer.set(ruleset(rule`c`))];
    await assert.rejects(failed, /nft failed/);
    await next;
    assert.deepEqual(rules(), [['c']]);
  });

  test('puts back what others changed, and says what it was', async () => {
    const { kernel, rules, nft } = slowNft();
    const writer = new TableWriter({ kernel }, { netns: 'x', fresh: true });
    assert.equal(await writer.repair(), undefined);
    await writer.set(ruleset(rule`a`, rule`b`));
    assert.equal(await writer.repair(), undefined);
    const changes: [RuleText | 'all', RegExp][] = [
      ['all', /table ip swarm is missing/],
      [rule`flush chain ip swarm c`, /chain c has 0 rules instead of 2/],
      [rule`add rule ip swarm c drop`, /chain c has 3 rules instead of 2/],
      [rule`add chain ip swarm other`, /chain other is unexpected/],
      [rule`flush chain ip swarm c\nadd rule ip swarm c a\nadd rule ip swarm c drop`, /changed/],
    ];
    for (const [change, said] of changes) {
      if (change === 'all') nft.tables.clear();
      else nft.run(change);
      assert.match((await writer.repair()) ?? '', said);
      assert.deepEqual(rules(), [['a', 'b']]);
      assert.equal(await writer.repair(), undefined);
    }
  });

  test('a change succeeds although the table is gone', async () => {
    const { kernel, rules, nft } = slowNft();
    const writer = new TableWriter({ kernel }, { netns: 'x', fresh: true });
    await writer.set(ruleset(rule`a`));
    nft.tables.clear();
    await writer.set(ruleset(rule`b`));
    assert.deepEqual(rules(), [['b']]);
  });

  test('has tables of both families, and writes only the one that others changed', async () => {
    const { kernel, scripts, nft } = slowNft();
    const writer = new TableWriter({ kernel }, { netns: 'x', fresh: true });
    await writer.set(ruleset(rule`a`), { ...ruleset(rule`b`), family: 'ip6' });
    assert.deepEqual([scripts.length, [...nft.tables.keys()]], [1, ['ip swarm', 'ip6 swarm']]);
    nft.tables.delete('ip6 swarm');
    assert.equal(await writer.repair(), 'table ip6 swarm is missing');
    assert.ok(nft.tables.has('ip6 swarm'));
    assert.doesNotMatch(scripts.at(-1) ?? '', /table ip /);
    await writer.set(undefined, { ...ruleset(rule`b`), family: 'ip6' });
    assert.deepEqual([...nft.tables.keys()], ['ip6 swarm']);
  });

  test('removes its table, and nothing when there is none', async () => {
    const { kernel, scripts, rules } = slowNft();
    const writer = new TableWriter({ kernel }, { netns: 'x' });
    await writer.set();
    assert.equal(scripts.length, 0);
    await writer.set(ruleset(rule`a`));
    await writer.set();
    assert.deepEqual(rules(), []);
  });
});
