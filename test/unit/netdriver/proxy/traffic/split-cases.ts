import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { it } from 'node:test';
import { eventually } from '../../../../support/eventually.ts';
import { ALWAYS, marked, NEVER, Shop, splitAt } from './shop.ts';

const NO_SPLIT = { canaryHeader: 'X-Canary' };
const PROMOTED = { ...NO_SPLIT, split: { canaryId: 'c1', share: 0, isPromoted: true } };

export function splitCases(program: string): void {
  it('gives 1 new task beside 500 old ones each share, without a reload', async (t) => {
    const shop = await Shop.open(t, program);
    const [old, next] = [await shop.node.task('old'), await shop.node.task('new')];
    const stable = Array.from({ length: 500 }, (_, index) => ({ ...old, taskId: `old${index}` }));
    shop.node.setTasks(...stable, marked(next));
    await shop.assign(NO_SPLIT);
    assert.deepEqual(await shop.outcomes(10, ALWAYS), { old: 10 });
    for (const share of [0, 1, 10, 50, 100]) {
      await shop.assign(splitAt(share));
      await shop.settlesOn('new', ALWAYS);
      assert.deepEqual(await shop.outcomes(10, NEVER), { old: 10 });
      for (const count of [20, 200]) {
        const { new: served = 0, old: rest = 0 } = await shop.outcomes(count);
        assert.equal(served + rest, count);
        const tolerance = share % 100 === 0 ? 0 : 3;
        assert.ok(Math.abs(served - (count * share) / 100) <= tolerance, `${served} at ${share} %`);
      }
    }
    assert.equal(shop.node.proxy.status()?.reloads, 0);
    assert.equal((await shop.node.proxy.stats())[0]?.backends, 501);
  });

  it('keeps a sticky client on its version, also when its task goes', async (t) => {
    const shop = await Shop.open(t, program, ',sticky');
    const { node } = shop;
    const [old2, new2] = [await node.task('old2'), await node.task('new2')];
    const visit = async (cookie?: string) => {
      const reply = await shop.send({ headers: cookie ? { cookie } : {} });
      return { headers: { cookie: `a=b.c; ${reply.cookie}; d=e` } };
    };
    node.setTasks(await node.task('old1'), marked(await node.task('new1')));
    await shop.assign(splitAt(0));
    const early = await visit();
    const { cookie = '' } = await shop.send(ALWAYS);
    assert.deepEqual(await shop.outcomes(5, { headers: { cookie } }), { old1: 5 });
    await shop.assign(splitAt(100));
    await shop.settlesOn('new1');
    const late = await visit();
    assert.deepEqual(await shop.outcomes(10, early), { old1: 10 });
    await shop.assign(splitAt(50));
    node.setTasks(old2, marked(new2));
    await shop.settlesOn('old2', early);
    await shop.settlesOn('new2', late);
    const moved = await visit(late.headers.cookie);
    assert.equal((await shop.send(moved)).cookie, undefined);
    await shop.assign(PROMOTED);
    assert.deepEqual(await shop.outcomes(20, moved), { new2: 20 });
    node.setTasks(old2, new2, marked(await node.task('newer'), 'c2'));
    await shop.assign(splitAt(100, 'c2'));
    await shop.settlesOn('newer');
    assert.deepEqual(await shop.outcomes(10, moved), { new2: 10 });
  });

  it('loses no request in any order of table and gossip', async (t) => {
    const shop = await Shop.open(t, program);
    const { node } = shop;
    const [old, next] = [await node.task('old'), await node.task('new')];
    node.setTasks(old);
    await shop.assign({ isSampled: false });
    const seen = new Set<string>();
    const agent = new Agent({ keepAlive: true });
    let isRunning = true;
    const clients = Array.from({ length: 8 }, async () => {
      while (isRunning) seen.add((await shop.send({ agent }, 'order')).outcome);
    });
    const gossip = [[old], [old, marked(next)], [marked(next)], [old, next], [next]];
    const tables = [NO_SPLIT, splitAt(50), splitAt(100), PROMOTED, splitAt(50, 'c2'), splitAt(0)];
    const pairs = [
      ...tables.flatMap((table) => gossip.map((tasks) => ({ table, tasks }))),
      ...gossip.flatMap((tasks) => tables.map((table) => ({ table, tasks }))),
    ];
    try {
      for (const { table, tasks } of pairs) {
        node.setTasks(...tasks);
        await shop.assign(table);
      }
    } finally {
      isRunning = false;
      await Promise.all(clients);
    }
    assert.deepEqual(seen, new Set(['old', 'new']));
  });

  it('serves from the version that has a task, and counts it there', async (t) => {
    const shop = await Shop.open(t, program);
    await shop.assign(splitAt(100));
    assert.deepEqual(await shop.outcomes(5), { one: 5 });
    shop.node.setTasks(marked(await shop.node.task('new')));
    await shop.assign(splitAt(0));
    await shop.node.hasServers('new');
    assert.deepEqual(await shop.outcomes(7), { new: 7 });
    assert.deepEqual(await shop.counts('stable'), [5, 0, 5]);
    assert.deepEqual(await shop.counts('canary'), [7, 0, 7]);
    shop.node.setTasks();
    await shop.settlesOn('503');
  });

  it('keeps the split through a daemon restart, before gossip has synced', async (t) => {
    const shop = await Shop.open(t, program);
    const { node } = shop;
    node.setTasks(await node.task('old'), marked(await node.task('new')));
    await shop.assign(splitAt(0));
    await node.proxy.stop();
    node.isComplete = false;
    node.setTasks();
    await node.restartDaemon();
    await eventually(async () => assert.equal((await node.proxy.stats()).length, 1));
    assert.deepEqual(await shop.outcomes(20), { old: 20 });
    assert.deepEqual(await shop.outcomes(20, ALWAYS), { new: 20 });
    assert.equal(node.proxy.status()?.reloads, 0);
  });

  it('applies access rules to both versions', async (t) => {
    const shop = await Shop.open(t, program, ',basic-auth=users');
    shop.node.setTasks(await shop.node.task('old'), marked(await shop.node.task('new')));
    await shop.assign(splitAt(100));
    assert.deepEqual(await shop.outcomes(3), { 401: 3 });
    assert.deepEqual(await shop.outcomes(3, NEVER), { 401: 3 });
    assert.deepEqual(await shop.outcomes(5, { auth: 'ann:secret' }), { new: 5 });
    assert.deepEqual(await shop.counts('canary'), [5, 0, 4]);
  });
}
