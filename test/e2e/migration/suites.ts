// @covers swarmctl/cluster/migrate common/stacks/migration-record.ts

// Runs the commands of the migration guide against real Docker. Each test continues where the last ended.

import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { converges, lines, noLab } from '../lab.ts';
import { stepsIn } from './interrupt.ts';
import type { Origin } from './origins.ts';
import { Shop } from './shop.ts';

const DEPLOY = 'swarmctl stack deploy -c compose.yaml shop';
const isLast = (step: string) => step.startsWith('Starting ');
const verbsOf = (steps: Iterable<string>) => [
  ...new Set(Array.from(steps, (step) => step.split(' ')[0])),
];

let shop: Shop;
let hasFailed = false;

function suite(title: string, origin: Origin, define: () => void): void {
  describe(`${origin.title}: ${title}`, { skip: noLab }, () => {
    before(async () => {
      shop = await Shop.up(origin);
    });
    after(() => shop?.down());
    define();
  });
}

/** After a failure the state is unknown, and later tests would only wait for their timeouts. */
function next(title: string, body: (context: TestContext) => Promise<void>): void {
  test(title, async (context) => {
    assert.ok(!hasFailed, 'an earlier test failed');
    hasFailed = true;
    await body(context);
    hasFailed = false;
  });
}

async function migrate({ cutover }: Origin): Promise<string> {
  const output = await shop.run(cutover);
  await shop.servesFrom('cluster');
  assert.match(await shop.runElsewhere(`${DEPLOY} --dry-run`), /^Stack shop has no changes/m);
  return output;
}

async function goBack({ back, isSwarm }: Origin): Promise<void> {
  await shop.run(back);
  await shop.servesFrom('source');
  assert.equal(await shop.swarmctl('service', 'ls', '-q'), '');
  assert.doesNotMatch(await shop.swarmctl('volume', 'ls', '-q'), /shop_/);
  if (isSwarm) return;
  const containers = ['shop-db-1', 'shop-app-1', 'shop-web-1'];
  const policies = await shop.docker(
    'inspect',
    '-f',
    '{{.HostConfig.RestartPolicy.Name}}',
    ...containers,
  );
  assert.deepEqual(lines(policies), ['always', 'always', 'always']);
}

/** Repeats a command, and kills each run at the first step at which none was killed. */
async function killAtEachStep(command: string, check: () => Promise<void>): Promise<string[]> {
  const steps: string[] = [];
  for (;;) {
    const step = await shop.interrupt(command, (line) => !steps.includes(line));
    assert.ok(step, `no step follows these:\n${steps.join('\n')}`);
    steps.push(step);
    if (isLast(step)) return steps;
    await check();
  }
}

export function describeGuide(origin: Origin): void {
  suite("the guide's commands", origin, () => {
    const copyOnly = `${origin.cutover} --no-start`;

    next('a rehearsal leaves the source serving, and no data in the cluster', async () => {
      const containers = await shop.docker('ps', '-q');
      for (const command of origin.rehearsal) await shop.run(command);
      await shop.servesFrom('source');
      assert.equal(await shop.docker('ps', '-q'), containers);
      assert.equal(await shop.swarmctl('volume', 'ls', '-q'), '');
    });

    next('the cutover reuses finished copies, and a writer keeps its host name', async () => {
      const hostname = await shop.exec('source', 'db', 'hostname');
      assert.deepEqual(verbsOf(stepsIn(await shop.run(copyOnly))), ['Stopping', 'Copying']);
      await shop.hasNoWriters('source');
      await shop.hasNoWriters('cluster');
      const output = await migrate(origin);
      assert.match(output, /^Reusing .*shop_data/m);
      assert.doesNotMatch(output, /^Copying volume /m);
      assert.equal(await shop.exec('cluster', 'db', 'hostname'), hostname);
    });

    next('neither a reboot of the old server nor a repeat brings old data back', async () => {
      await shop.lab.verb('poweroff', origin.server);
      await shop.lab.verb('restart', origin.server);
      if (origin.isSwarm)
        await converges(async () => assert.match(await shop.docker('info'), /Swarm: active/));
      await shop.servesFrom('cluster');
      assert.doesNotMatch(await migrate(origin), /^Copying volume /m);
    });

    next('the way back carries what the cluster wrote', () => goBack(origin));

    next('a copy is not reused after its writers ran', async () => {
      await shop.run(copyOnly);
      if (origin.isSwarm) await shop.old.docker('service', 'scale', '-d', 'shop_db=1');
      else await shop.docker('start', 'shop-db-1');
      await shop.moreRows();
      if (origin.isSwarm) await shop.old.docker('service', 'scale', '-d', 'shop_db=0');
      else await shop.docker('stop', 'shop-db-1');
      await converges(() => shop.hasNoWriters('source'));
      assert.match(await migrate(origin), /^Copying volume .*shop_data/m);
    });

    next('the data and the way back survive stack down and a deploy from elsewhere', async () => {
      await shop.runElsewhere(`swarmctl stack down shop; ${DEPLOY}`);
      await shop.servesFrom('cluster');
      await goBack(origin);
    });
  });
}

export function describeRepeats(origin: Origin): void {
  suite('a killed command is repeated', origin, () => {
    next('the cutover, at each step', async () => {
      const steps = await killAtEachStep(origin.cutover, () => shop.hasOnlyCompleteVolumes());
      assert.deepEqual(verbsOf(steps), ['Stopping', 'Copying', 'Starting']);
      await migrate(origin);
    });

    next('the way back, at each step', async () => {
      const steps = await killAtEachStep(origin.back, () => shop.hasNoWriters('source'));
      const verbs = ['Stopping', 'Copying', 'Replacing', 'Verifying', 'Removing', 'Starting'];
      assert.deepEqual(verbsOf(steps), verbs);
      await goBack(origin);
    });

    next('either, once the other side has acknowledged rows', async () => {
      assert.ok(await shop.interrupt(origin.cutover, isLast, () => shop.moreRows()));
      await migrate(origin);
      assert.ok(await shop.interrupt(origin.back, isLast, () => shop.moreRows()));
      await goBack(origin);
    });
  });
}

export function describeAbandonedCutovers(origin: Origin): void {
  suite('a killed cutover is taken back', origin, () => {
    next('at each step', async (context) => {
      for (let index = 0; ; index++) {
        const step = await shop.interrupt(origin.cutover, (_, at) => at === index);
        assert.ok(step, `the cutover has no step ${index}`);
        context.diagnostic(`killed at: ${step}`);
        if (!isLast(step)) await shop.hasOnlyCompleteVolumes();
        await goBack(origin);
        if (isLast(step)) return;
      }
    });

    next('once the cluster has acknowledged rows', async () => {
      assert.ok(await shop.interrupt(origin.cutover, isLast, () => shop.moreRows()));
      await goBack(origin);
      await migrate(origin);
    });
  });
}

/** Each step costs a whole migration, so `shards` files share them. */
export function describeAbandonedReturns(origin: Origin, shard: number, shards: number): void {
  suite('a cutover follows a killed way back', origin, () => {
    next(`at each step of shard ${shard} of ${shards}`, async (context) => {
      await migrate(origin);
      for (let index = shard - 1; ; index += shards) {
        const step = await shop.interrupt(origin.back, (line, at) => at === index || isLast(line));
        assert.ok(step, `the way back has no step ${index}`);
        context.diagnostic(`killed at: ${step}`);
        await migrate(origin);
        if (isLast(step)) return;
      }
    });
  });
}
