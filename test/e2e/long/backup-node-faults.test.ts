// @covers manager/data/backups manager/data/operations worker/engine/data/restic
// @needs rclone

import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { labWithWebhook, Subject } from '../backups/subject.ts';
import { converges, type Lab, noLab } from '../lab.ts';

const WORKER = 'worker-1';

describe('a node fails during a transfer', { skip: noLab }, () => {
  let lab: Lab;
  let subject: Subject;
  before(async () => {
    lab = await labWithWebhook({ managers: 3, workers: 1, disk: '2g' });
    subject = new Subject(lab, 'db', lab.file(lab.manager, 'target'));
    await subject.start('node.role==worker');
  });
  after(async () => {
    await subject?.stop();
    await lab?.down();
  });

  /** Runs a command on a follower, and kills the leader during its transfer. */
  async function throughFailover(line: string): Promise<void> {
    const leader = await lab.leader(subject.via);
    subject.via = lab.hosts.find((host) => host !== leader) as string;
    const { code, stderr } = await subject.during(line, async () => {
      await lab.verb('kill', leader);
      await converges(async () => assert.notEqual(await lab.leader(subject.via), leader));
    });
    await lab.verb('restart', leader);
    assert.equal(code, 0, stderr);
  }

  test('a backup and a restore complete through a failover', async () => {
    await subject.write('second');
    await throughFailover('backup run db_a');
    await subject.write('third');
    await throughFailover('backup restore db_a --yes');
    await subject.assertVersion('second');
  });

  test("a full disk on the volume's node fails the backup", async () => {
    const resize = (size: string) =>
      lab.exec(WORKER, 'sh', '-c', `mount -o remount,size=${size} /var/lib/swarm`);
    await subject
      .assertBackupFails(/disk is full|low on disk space/, () =>
        converges(() => resize('$(df -B1 --output=used /var/lib/swarm | tr -dc 0-9)')),
      )
      .finally(() => resize('2g'));
    await subject.assertRestores('second');
    await subject.assertBackupsResume();
  });

  test("after a power cut, the last backup restores elsewhere, despite the node's lock", async () => {
    await subject.assertBackupFails(/worker-1/, () => lab.verb('poweroff', WORKER));
    assert.notDeepEqual(await readdir(join(subject.server.repositoryDir, 'locks')), []);
    await subject.must('service update -d --constraint-rm node.role==worker db');
    await subject.assertRestores('second');
    await subject.must('backup verify --read-data');
  });

  test('the stale lock prevents only pruning, which is an alert', async () => {
    await subject.must('volume update --backup-keep last=1 db_a');
    const { code, stderr } = await subject.attempt('backup run db_a');
    assert.match(stderr, /failed to clean up old backups: .*locked.*worker-1/);
    assert.equal(code, 0);
    await converges(async () => {
      const alerts = await subject.must('alert ls');
      assert.match(alerts, /backup-prune-failed .* firing .*locked/);
      assert.doesNotMatch(alerts, /backup-failed/);
    });
  });
});
