// @covers worker/engine/disk worker/engine/data/snapshot worker/engine/data/restic
// @needs rclone

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { startS3 } from '../../support/backup-servers.ts';
import { onEnd } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { CLIENT_ADDRESS, image, Lab, noLab } from '../lab.ts';
import { commandsOf } from '../manual-commands.ts';

test('a volume of 36 % of a disk with a standby copy is backed up and restored', {
  skip: noLab,
}, async (t) => {
  const project = new ProjectDirectory();
  onEnd(t, () => project.remove());
  const lab = await Lab.up({
    workers: 1,
    disk: '300m',
    checkout: process.env['SWARM_TEST_CHECKOUT'],
  });
  onEnd(t, () => lab.down());
  const s3 = await startS3({ lab: { name: lab.name, host: CLIENT_ADDRESS } });
  onEnd(t, () => s3.stop());
  const run = (script: string) =>
    lab.exec(lab.manager, 'sh', '-ec', `cd ${project.path}; HOME=$PWD\n${script}`);

  const { accessKeyId, secretAccessKey } = s3.credentials;
  project.write(
    's3.env',
    `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
  );
  await run(
    commandsOf('docs/guides/backups.md', 'target add')
      .join('\n')
      .replace(/s3:\S+/g, s3.address),
  );
  project.compose({
    services: {
      app: {
        image: image('busybox'),
        command: 'sleep 1d',
        stop_signal: 'SIGKILL',
        volumes: ['db:/db'],
      },
    },
    volumes: { db: { 'x-backup': { target: 'offsite' }, 'x-standby': { every: '10s' } } },
  });
  await run('swarmctl stack deploy -c compose.yaml shop');
  const home = (await run("swarmctl service ps shop_app --format '{{.Node}}'")).trim();
  const file = lab.stateFile(home, 'volumes/shop_db/_data/file');
  const data = randomBytes(108 * 1024 * 1024);
  const snapshotIsKept = () =>
    eventually(async () => {
      const dir = lab.stateFile(home, 'volumes/.snapshots/shop_db/_data');
      assert.equal((await stat(`${dir}/file`)).size, data.length);
    });

  await writeFile(file, data);
  await snapshotIsKept();
  await run('swarmctl backup run shop_db');
  await writeFile(file, 'damage', { flag: 'r+' });
  await snapshotIsKept();
  await run('swarmctl backup restore --yes shop_db');
  assert.ok((await readFile(file)).equals(data));

  // The replaced files now hold the space, and only a person may give them up.
  await assert.rejects(run('swarmctl backup run shop_db'), /swarmctl volume kept --remove/);
  await run('swarmctl volume kept --remove --yes');
  await run('swarmctl backup run shop_db');
  await snapshotIsKept();
});
