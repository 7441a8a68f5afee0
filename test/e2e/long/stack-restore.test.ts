// @covers swarmctl/data manager/data/backups manager/data/operations
// @needs rclone

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { type BackupServer, startS3 } from '../../support/backup-servers.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { CLIENT_ADDRESS, converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

const [MANAGER, WORKER] = ['manager', 'worker-1'];
const RESTORE = 'swarmctl backup restore --stack shop';
/** Two volumes of one snapshot, a volume per slot, and a per-node volume. */
const COPIES = [
  [WORKER, 'shop_data'],
  [WORKER, 'shop_wal'],
  [MANAGER, 'shop_shard-1'],
  [MANAGER, 'shop_shard-2'],
  [MANAGER, 'shop_logs'],
  [WORKER, 'shop_logs'],
] as const;

describe('restoring a stack', { skip: noLab }, () => {
  let project: ProjectDirectory;
  let lab: Lab;
  let s3: BackupServer;
  let firstId = '';

  async function run(script: string, expectedCode = 0): Promise<string> {
    const setup = `cd ${project.path}; HOME=$PWD; exec 2>&1`;
    const { code, stdout } = await lab.tryExec(MANAGER, 'sh', '-ec', `${setup}\n${script}`);
    assert.equal(code, expectedCode, `${script}\n${stdout}`);
    return stdout;
  }
  const fileOf = (host: string, volume: string) =>
    lab.stateFile(host, `volumes/${volume}/_data/file`);
  async function writeAll(text: string): Promise<void> {
    for (const [host, volume] of COPIES)
      await writeFile(fileOf(host, volume), `${text} ${host} ${volume}`);
  }
  async function assertAll(text: string): Promise<void> {
    for (const [host, volume] of COPIES)
      assert.equal(await readFile(fileOf(host, volume), 'utf8'), `${text} ${host} ${volume}`);
  }

  function deploy(password: string, data: object = {}): Promise<string> {
    const service = (volumes: string[], deploy: object) => ({
      image: image('busybox'),
      command: 'sleep 1d',
      stop_signal: 'SIGKILL',
      volumes,
      deploy: { ...deploy, update_config: { monitor: '1s' } },
    });
    const on = (role: string) => ({ placement: { constraints: [`node.role==${role}`] } });
    const policy = { 'x-backup': { target: 'offsite' } };
    project.write('db-password', password);
    project.compose({
      services: {
        db: {
          ...service(['data:/data', 'wal:/wal'], 'x-standby' in data ? {} : on('worker')),
          secrets: ['password'],
          environment: { ADMIN_PASSWORD: password },
        },
        shard: service(['shard:/data'], { ...on('manager'), replicas: 2 }),
        agent: service(['logs:/data'], { mode: 'global' }),
      },
      volumes: {
        data: { ...policy, ...data },
        wal: { ...policy, ...data },
        shard: { ...policy, name: 'shop_shard-{{.Task.Slot}}' },
        logs: policy,
      },
      secrets: { password: { file: 'db-password' } },
    });
    return run('swarmctl stack deploy -c compose.yaml shop');
  }

  before(async () => {
    process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
    project = new ProjectDirectory();
    lab = await Lab.up({ workers: 1 });
    s3 = await startS3({ lab: { name: lab.name, host: CLIENT_ADDRESS } });
    const { accessKeyId, secretAccessKey } = s3.credentials;
    project.write(
      's3.env',
      `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
    );
    project.write('password', 'correct horse battery');
    await run(
      `swarmctl backup target add offsite '${s3.address}' --s3-credentials s3.env --password-file password`,
    );
    await deploy('canary-1');
  });
  after(async () => {
    await s3?.stop();
    await lab?.down();
    project?.remove();
  });

  test('a volume with a policy and no backup refuses the whole restore', async () => {
    await run('swarmctl backup run shop_data');
    await writeAll('first');
    assert.match(await run(`${RESTORE} -y`, 1), /no complete backup of .*shop_shard-1/);
    await assertAll('first');
  });

  test('every copy gets its own latest backup', async () => {
    await run('swarmctl backup run --stack shop');
    [firstId = ''] = lines(await run('swarmctl backup ls -q shop_data'));
    await deploy('canary-2');
    await writeAll('second');
    await run('swarmctl backup run --stack shop');
    await writeAll('damaged');
    const output = await run(`echo y | ${RESTORE}`);
    await assertAll('second');
    assert.doesNotMatch(output, /WARNING/);
    assert.equal(
      await run('COMPOSE_PROJECT_NAME=shop swarmctl stack exec db cat /wal/file'),
      'second worker-1 shop_wal',
    );
  });

  test('a deployer goes back to an earlier run, and is told of the changed passwords', async () => {
    await run(`swarmctl user create ann --role deployer --stack shop --no-certificate
      swarmctl user token create ann > token; swarmctl ca > ca.pem`);
    const host = `tcp://${inUrl(lab.address(MANAGER))}:2378`;
    const restore = `SWARM_USER_TOKEN=$(cat token) swarmctl -H '${host}' --tlscacert ca.pem backup restore`;
    const changed = /WARNING: secret shop_password, variable ADMIN_PASSWORD of shop_db changed/g;
    assert.match(await run(`${restore} --stack blog -y`, 1), /permission denied/);
    for (const subject of ['shop_data', '--stack shop'])
      assert.equal(
        (await run(`echo n | ${restore} ${subject} --backup ${firstId}`, 1)).match(changed)?.length,
        1,
      );
    await assertAll('second');
    const output = await run(`${restore} --stack shop --backup ${firstId} -y`);
    assert.equal(output.match(changed)?.length, 1);
    assert.doesNotMatch(output, /canary/);
    await assertAll('first');
    await deploy('canary-1');
    assert.doesNotMatch(await run(`echo n | ${RESTORE} --backup ${firstId}`, 1), /WARNING/);
  });

  test('a stack that was removed with its volumes gets its data back', async () => {
    await run('swarmctl stack down --volumes --yes shop');
    await deploy('canary-2');
    const output = await run(`${RESTORE} -y`);
    assert.match(output, /secret shop_password may have changed/);
    await assertAll('second');
  });

  test('a promotion names the secrets that are newer than the standby copy', async () => {
    const standby = { 'x-standby': { every: '1h' } };
    const plan = () => run('swarmctl volume promote --force shop_data', 1);
    await deploy('canary-2', standby);
    await converges(async () => assert.match(await plan(), /was taken at/));
    assert.doesNotMatch(await plan(), /secret/);
    await deploy('canary-3', standby);
    assert.match(await plan(), /secret shop_password.* changed since the standby copy/);
  });
});
