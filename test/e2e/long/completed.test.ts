// @covers manager/health/outcome swarmctl/data/follow swarmctl/service/progress

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { converges, image, Lab, noLab, QUICK } from '../lab.ts';

const [A, B] = ['worker-1', 'worker-2'];
/** A command that waits for a completed task never returns. */
const timeout = 120_000;

describe('services that have completed', { skip: noLab }, () => {
  let lab: Lab;
  const swarmctl = (line: string, ...rest: string[]) =>
    lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
  const create = (flags: string, script: string) =>
    swarmctl(`service create ${flags}`, ...QUICK, image('busybox'), 'sh', '-c', script);

  async function assertRanOnce(host: string): Promise<void> {
    for (const name of ['none', 'on-failure']) {
      assert.equal(
        await readFile(lab.stateFile(host, `volumes/data/_data/${name}`), 'utf8'),
        'ran\n',
      );
      assert.match(await swarmctl(`why ${name}`), /1\/1 tasks completed/);
      assert.match(await swarmctl(`service ls -f name=${name}`), /0\/1 \(1 completed\)/);
    }
  }

  before(async () => {
    lab = await Lab.up({ managers: 1, workers: 2 });
    await swarmctl('swarm update --task-history-limit 0');
    await swarmctl(`node update --availability pause ${B}`);
    const shared = '--constraint node.role==worker --mount src=data,dst=/data';
    await create(`--name db ${shared}`, 'sleep 1d');
    for (const name of ['none', 'on-failure']) {
      await create(
        `-d --name ${name} --restart-condition ${name} ${shared}`,
        `echo ran >>/data/${name}`,
      );
      await converges(async () => assert.match(await swarmctl(`service ps ${name}`), /Complete/));
    }
    await swarmctl(`node update --availability active ${B}`);
  });
  after(() => lab?.down());

  test('a move of their volume returns, and does not run them again', { timeout }, async () => {
    assert.match(await swarmctl(`volume move data --to ${B}`), /; starting db\.1\.$/m);
    await assertRanOnce(B);
  });

  test('so does a restore', { timeout }, async () => {
    const add = `swarmctl backup target add nas ${lab.file(lab.manager, 'backups')}`;
    await lab.exec(lab.manager, 'env', 'RESTIC_PASSWORD=canary', ...add.split(' '));
    await swarmctl('backup run data');
    assert.match(await swarmctl('backup restore data --yes'), /^Running: db\.1\.$/m);
    await assertRanOnce(B);
  });

  test('create, scale and update return', { timeout }, async () => {
    await create('--name everywhere --mode global --restart-condition none', 'true');
    await create('--name once --restart-condition on-failure', 'true');
    assert.match(await swarmctl('service scale once=2'), /2 out of 2 tasks[\s\S]*converged/);
    for (const name of ['once', 'everywhere'])
      assert.match(await swarmctl(`service update --force ${name}`), /converged/);
  });

  test('they stay completed when their node is drained and removed', { timeout }, async () => {
    await swarmctl(`node drain ${A}`);
    await assertRanOnce(B);
    assert.match(await swarmctl('service update --force everywhere'), /2 out of 2 tasks/);
    await swarmctl(`node rm --force ${A}`);
    await assertRanOnce(B);
    for (const name of ['none', 'on-failure', 'once', 'everywhere'])
      assert.match(await swarmctl(`service update --label-add a=b ${name}`), /converged/);
    await assertRanOnce(B);
  });

  test('a task that fails for good fails the command', { timeout }, async () => {
    const line = `service create --name failing --restart-condition none ${image('busybox')} false`;
    const { code, stderr } = await lab.trySwarmctl(lab.manager, ...line.split(' '));
    assert.equal(code, 1);
    assert.match(stderr, /only 0 of 1 tasks run: .*allows no restart/);
  });
});
