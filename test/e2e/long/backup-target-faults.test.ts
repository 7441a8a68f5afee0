// @covers manager/data/backups worker/engine/data/restic
// @needs rclone

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { plainRestic } from '../../support/backup-servers.ts';
import { onEnd } from '../../support/cleanup.ts';
import { labWithWebhook, PASSWORD, Subject } from '../backups/subject.ts';
import { type Lab, noLab } from '../lab.ts';

const DISK_BYTES = 32 * 1024 * 1024;

/** Concurrent, because most of the time is spent on timeouts. */
describe('a target fails during an upload', { skip: noLab, concurrency: 3 }, () => {
  let lab: Lab;
  before(async () => {
    lab = await labWithWebhook({ workers: 1 });
  });
  after(() => lab?.down());

  const diskOf = (name: string) => lab.file(lab.manager, `target-${name}`);

  async function start(t: TestContext, name: string): Promise<Subject> {
    const subject = new Subject(lab, name, diskOf(name));
    onEnd(t, () => subject.stop());
    await subject.start('node.role==worker');
    return subject;
  }

  test('it falls silent', async (t) => {
    const subject = await start(t, 'silent');
    await subject.assertBackupFails(/does not respond/, (result) => result);
    await subject.assertRestores('good');
  });

  test('it loses power', async (t) => {
    const subject = await start(t, 'power');
    // restic's random backoff decides whether the attempts or the stall timeout run out first.
    await subject.assertBackupFails(/unreachable|does not respond/, () => subject.server.stop());
    await subject.startServer();
    await subject.assertRestores('good');
    await subject.assertBackupsResume();
  });

  test('its disk fills up', async (t) => {
    const disk = diskOf('disk');
    await mkdir(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'tmpfs', disk]);
    onEnd(t, async () => void execFileSync('umount', ['--lazy', disk]));
    const subject = await start(t, 'disk');
    const fill = () =>
      assert.rejects(writeFile(join(disk, 'ballast'), Buffer.alloc(DISK_BYTES)), /ENOSPC/);
    await subject.assertBackupFails(/rejects writes/, fill);
    await fill();
    await subject.assertRestores('good');
    await rm(join(disk, 'ballast'));
    await subject.assertBackupsResume();
  });

  test("it loses the nodes' key between two volumes", async (t) => {
    const subject = await start(t, 'key');
    const { repositoryDir } = subject.server;
    await subject.assertBackupFails(/wrong password/, async () => {
      for (const name of await readdir(join(repositoryDir, 'keys'))) {
        const path = join(repositoryDir, 'keys', name);
        if (JSON.parse(await readFile(path, 'utf8')).username === 'nodes') await rm(path);
      }
      subject.server.signal('SIGHUP');
    });
    assert.match(await subject.must('backup ls --target key key_a'), /incomplete snapshot/);
    await subject.must('backup target update key --credentials');
    await subject.assertRestores('good');
    await plainRestic(repositoryDir, PASSWORD, 'check', '--read-data');
  });
});
