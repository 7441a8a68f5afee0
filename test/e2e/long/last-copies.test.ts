// @covers manager/data/standby manager/data/backups worker/engine/data
// @needs rclone

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import type { Finding } from '../../../common/api/health/findings.ts';
import type { BackupServer } from '../../support/backup-servers.ts';
import { startS3 } from '../../support/backup-servers.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { CLIENT_ADDRESS, converges, image, Lab, lines, noLab, run } from '../lab.ts';

/** Mishaps of one volume with a standby copy and backups. Each test follows the remedy that the product prints. */
const skip = noLab;
const FILES = 20;
const project = new ProjectDirectory();
let lab: Lab;
let s3: BackupServer;
let [home, spare] = ['worker-1', 'worker-2'];

const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
const attempt = (line: string) => lab.trySwarmctl(lab.manager, ...line.split(' '));
const dataOn = (host: string, volume = 's_vol') => lab.stateFile(host, `volumes/${volume}/_data`);
const countOn = (host: string, volume?: string) => readdirSync(dataOn(host, volume)).length;
const keptOn = (host: string) =>
  readdirSync(lab.stateFile(host, 'volumes')).filter((name) => name.includes('.replaced-'));
const backups = async () => lines(await swarmctl('backup ls -q s_vol'));
const deploy = () => swarmctl(`stack deploy -c ${project.path}/compose.yaml s`);
const findings = async (): Promise<Finding[]> =>
  JSON.parse((await attempt('why --format json')).stdout).findings;

function finding(kind: string): Promise<Finding> {
  return converges(async () => {
    const all = await findings();
    return all.find((one) => one.kind === kind) ?? assert.fail(JSON.stringify(all));
  });
}

function fill(text: string): void {
  for (let i = 0; i < FILES; i++) writeFileSync(`${dataOn(home)}/${i}`, text);
}

function empty(): void {
  for (const file of readdirSync(dataOn(home))) rmSync(`${dataOn(home)}/${file}`);
}

function assertServes(text: string): Promise<void> {
  return converges(async () => {
    const [id = 'none'] = lines(await lab.swarmctl(home, 'ps', '-q'));
    assert.equal(await lab.swarmctl(home, 'exec', id, 'cat', `/data/${FILES - 1}`), text);
  });
}

function standbyHas(text: string): Promise<void> {
  const dir = lab.stateFile(spare, 'volumes/.standby');
  return converges(async () => {
    const file = readdirSync(dir)
      .map((name) => `${dir}/${name}/_data/${FILES - 1}`)
      .find(existsSync);
    assert.equal(file && readFileSync(file, 'utf8'), text);
  });
}

/** Runs the first command in a finding's advice. */
function follow({ advice }: Finding): Promise<string> {
  return lab.exec(
    lab.manager,
    'bash',
    '-o',
    'pipefail',
    '-c',
    /"(swarmctl [^"]+)"/.exec(advice)?.[1] ?? 'false',
  );
}

async function removeKeptVolumes(): Promise<void> {
  await converges(async () => {
    for (const one of await findings())
      if (['volume-kept', 'volume-diverged'].includes(one.kind))
        await lab.exec(
          lab.manager,
          'sh',
          '-c',
          /"(swarmctl (--cluster volume rm|volume kept --remove) [^"]+)"/
            .exec(one.advice)?.[1]
            ?.replace('--remove', '--remove --yes') ?? 'false',
        );
    assert.deepEqual([...keptOn(home), ...keptOn(spare)], []);
    assert.ok(!existsSync(dataOn(spare)));
  });
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2, disk: '1g' });
  s3 = await startS3({ lab: { name: lab.name, host: CLIENT_ADDRESS } });
  const { accessKeyId, secretAccessKey } = s3.credentials;
  project.write(
    's3.env',
    `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
  );
  project.write('password', 'canary-password');
  project.write(
    'compose.yaml',
    `
services:
  db:
    image: ${image('busybox')}
    command: sleep 1d
    stop_signal: SIGKILL
    volumes: ['vol:/data']
    deploy: {placement: {constraints: [node.role==worker]}, restart_policy: {delay: 100ms}}
volumes:
  vol:
    x-standby: {every: 2s}
    x-backup: {target: offsite, keep: {last: 1}}
`,
  );
  await swarmctl(
    `backup target add offsite ${s3.address} --s3-credentials ${project.path}/s3.env --password-file ${project.path}/password`,
  );
  await swarmctl(`node update --availability pause ${spare}`);
  await deploy();
  await swarmctl(`node update --availability active ${spare}`);
});

after(async () => {
  project.remove();
  await s3?.stop();
  await lab?.down();
});

test('an emptied volume keeps its last full standby copy and backup, and gets its data back', {
  skip,
}, async () => {
  fill('first');
  await standbyHas('first');
  await swarmctl('backup run s_vol');
  const [full = ''] = await backups();
  await swarmctl('stack stop --project-name s');
  empty();
  await swarmctl('stack start --project-name s');
  await finding('volume-kept');
  for (const _ of [1, 2]) await swarmctl('backup run s_vol');
  assert.equal((await backups()).length, 2);
  assert.ok((await backups()).includes(full));
  assert.deepEqual(
    keptOn(spare).map((name) => countOn(spare, name)),
    [FILES],
  );

  await follow(await finding('volume-emptied'));
  await assertServes('first');
  await standbyHas('first');
  assert.ok(!(await findings()).some(({ kind }) => kind === 'volume-emptied'));
  await removeKeptVolumes();
});

test('a home that boots from an older image waits, and overwrites nothing', { skip }, async () => {
  const [volume, copy] = [lab.stateFile(home, 'volumes/s_vol'), `${project.path}/image`];
  await run('cp', ['-a', volume, copy], '');
  fill('second');
  await standbyHas('second');
  await lab.verb('poweroff', home);
  rmSync(volume, { recursive: true });
  await run('cp', ['-a', copy, volume], '');
  await lab.verb('restart', home);
  await converges(async () =>
    assert.match(
      (await attempt('service ps --no-trunc s_db')).stdout,
      /is behind its latest state/,
    ),
  );
  assert.equal(await lab.swarmctl(home, 'ps', '-q'), '');

  await swarmctl('volume promote --yes s_vol');
  [home, spare] = [spare, home];
  await assertServes('second');
  await removeKeptVolumes();
});

test('a home that was emptied since its last snapshot can be replaced, and keeps its files', {
  skip,
}, async () => {
  await standbyHas('second');
  await swarmctl('volume update --standby 1h s_vol');
  assert.match((await attempt('volume promote --yes s_vol')).stderr, /is intact.*--force/s);
  empty();
  writeFileSync(`${dataOn(home)}/late`, '');
  assert.match(await swarmctl('volume promote --yes s_vol'), /has lost most of its files/);
  [home, spare] = [spare, home];
  await assertServes('second');
  assert.deepEqual(readdirSync(dataOn(spare)), ['late']);
  await finding('volume-diverged');
  await removeKeptVolumes();
});

test('recovered managers wait for the node that may have a promoted copy', { skip }, async () => {
  await swarmctl('volume update --standby 2s s_vol');
  await standbyHas('second');
  await swarmctl('swarm backup -o /run/swarm.tar');
  await lab.verb('poweroff', home);
  await finding('standby-promotable');
  assert.match(await swarmctl('volume promote --yes s_vol'), new RegExp(`Power ${home} off first`));
  [home, spare] = [spare, home];
  writeFileSync(`${dataOn(home)}/late`, '');
  await lab.verb('poweroff', home);
  await swarmctl('swarm leave --force');
  await swarmctl(`swarm recover /run/swarm.tar --yes --advertise-addr ${lab.address(lab.manager)}`);
  await lab.verb('restart', spare);
  await converges(async () =>
    assert.match(
      (await attempt('service ps --no-trunc s_db')).stdout,
      new RegExp(`may have a newer copy on ${home}`),
    ),
  );
  assert.equal(await lab.swarmctl(spare, 'ps', '-q'), '');
  await lab.verb('restart', home);
  await assertServes('second');
  await converges(() => swarmctl(`--cluster volume rm ${spare}/s_vol`));
});

test('a restore beside a running job fails without stopping the service', { skip }, async () => {
  const task = await lab.swarmctl(home, 'ps', '-q');
  await swarmctl(
    `service create -d --name job --mode replicated-job --stop-signal KILL --mount src=s_vol,dst=/data ${image('busybox')} sleep 1d`,
  );
  await converges(async () => assert.equal(lines(await lab.swarmctl(home, 'ps', '-q')).length, 2));
  assert.match(
    (await attempt('backup restore --yes s_vol')).stderr,
    /a run of the job job is using volume s_vol/,
  );
  await swarmctl('service rm job');
  await converges(async () => assert.equal(await lab.swarmctl(home, 'ps', '-q'), task));
});

test("a new volume of the same name does not expire its predecessor's last backup", {
  skip,
}, async () => {
  await swarmctl('backup run s_vol');
  const [last = ''] = await backups();
  await swarmctl('stack down --volumes --yes s');
  await deploy();
  for (const _ of [1, 2]) await swarmctl('backup run s_vol');
  assert.ok((await backups()).includes(last));
  await finding('backup-kept');
  const kept = await lab.tryExec(lab.manager, 'swarmctl', 'volume', 'kept', '--remove', '--yes');
  assert.match(kept.stderr, new RegExp(`backup rm --target \\S+ ${last.slice(0, 8)}`));
  await swarmctl(`backup restore --yes --backup ${last} s_vol`);
  home = existsSync(dataOn(home)) ? home : spare;
  await assertServes('second');
});
