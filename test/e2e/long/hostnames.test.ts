// @covers worker/agent/container/hostnames worker/engine/volume/writer-names.ts
// @needs rclone

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { RELEASE_0_4_0 } from '../../compat/releases.ts';
import { type BackupServer, startS3 } from '../../support/backup-servers.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { CLIENT_ADDRESS, converges, image, Lab, lines, noLab } from '../lab.ts';
import {
  installOn,
  inTasks,
  powerCycle,
  runningContainers,
  waitUntilReady,
} from '../upgrade-steps.ts';

/** The names come from 0.4.0, so they cannot be derived again: each step must carry them. */
const KEEPERS = ['mq', 'anonymous', 'bind', 'vpn'];
const project = new ProjectDirectory();
let lab: Lab;
let s3: BackupServer;
let names: string[];
let oldBackup: string;

const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));

function deploy(stack = 's'): Promise<string> {
  const plain = { image: image('busybox'), command: 'sleep 1d', stop_signal: 'SIGKILL' };
  const service = (...volumes: string[]) => ({
    ...plain,
    volumes,
    deploy: { restart_policy: { delay: '100ms' } },
  });
  const mq = service('data:/data');
  const file = {
    services: {
      mq,
      anonymous: service('/data'),
      bind: service(`${project.path}/data:/data`),
      vpn: service(),
      behind: { ...plain, network_mode: 'service:vpn', volumes: ['behind:/data'] },
      client: { ...service('client:/data'), 'x-swarm': { api_socket: 'viewer' } },
    },
    volumes: {
      data: { 'x-standby': { every: '2s' }, 'x-backup': { target: 'offsite' } },
      behind: {},
      client: {},
    },
  };
  const copy = { services: { mq }, volumes: { data: { external: true, name: 'copy_data' } } };
  project.write('compose.yaml', JSON.stringify(stack === 's' ? file : copy));
  return swarmctl(`stack deploy -c ${project.path}/compose.yaml ${stack}`);
}

function locate(service: string): Promise<{ host: string; name: string }> {
  return converges(async () => {
    const script =
      '[ "$(hostname)" = "$HOSTNAME" ]; grep -q "$HOSTNAME" /etc/hosts; cat /etc/hostname';
    const found = [...new Set(await inTasks(lab, service, script))];
    assert.equal(found.length, 1);
    const [host = '', name = ''] = String(found[0]).split(': ');
    return { host, name };
  });
}

async function currentNames(): Promise<string[]> {
  const found: string[] = [];
  for (const service of KEEPERS) found.push((await locate(`s_${service}`)).name);
  return found;
}

async function assertKept(service = 's_mq'): Promise<void> {
  assert.equal((await locate(service)).name, names[0]);
  assert.match(String(await inTasks(lab, service, 'cat /data/$HOSTNAME')), /queued/);
}

describe('the host name of a pinned writer', {
  skip: noLab ?? noHistory(RELEASE_0_4_0.commit),
}, () => {
  before(async () => {
    lab = await Lab.up({ workers: 1, checkout: checkoutOf(RELEASE_0_4_0.commit) });
    s3 = await startS3({ lab: { name: lab.name, host: CLIENT_ADDRESS } });
    const { accessKeyId, secretAccessKey } = s3.credentials;
    project.write(
      's3.env',
      `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
    );
    project.write('password', 'canary-password');
    await swarmctl(
      `backup target add offsite ${s3.address} --s3-credentials ${project.path}/s3.env --password-file ${project.path}/password`,
    );
    await deploy();
    names = await currentNames();
    await inTasks(lab, 's_mq', 'echo queued >/data/$HOSTNAME');
    await swarmctl('backup run s_data');
    oldBackup = lines(await swarmctl('backup ls -q s_data'))[0] as string;
  });

  after(async () => {
    await s3?.stop();
    await lab?.down();
    project.remove();
  });

  test('stays through the upgrade and a deploy, which restart nothing', async () => {
    const containers = await runningContainers(lab);
    for (const host of lab.hosts) await installOn(lab, host);
    await waitUntilReady(lab);
    await deploy();
    assert.deepEqual(await runningContainers(lab), containers);
    assert.deepEqual(await currentNames(), names);
  });

  test('stays through a power cut, and resolves for peers', async () => {
    await lab.exec(lab.manager, 'sync');
    await powerCycle(lab);
    assert.deepEqual(await currentNames(), names);
    await converges(async () =>
      assert.match(
        String(await inTasks(lab, 's_bind', `ping -c1 -W2 ${names[0]}`)),
        /1 packets received/,
      ),
    );
  });

  test("is its container's ID if it has an API socket", async () => {
    const { host, name } = await locate('s_client');
    assert.equal(await lab.swarmctl(host, 'inspect', '-f', '{{.State.Status}}', name), 'running');
  });

  test('stays through the restore of a backup that has no name', async () => {
    await swarmctl(`backup restore s_data --backup ${oldBackup} --yes`);
    await assertKept();
  });

  test('stays through a promotion and a move', async () => {
    const { host } = await locate('s_mq');
    await converges(() => swarmctl('volume promote --force --yes s_data'));
    assert.notEqual((await locate('s_mq')).host, host);
    await assertKept();
    const home = (await locate('s_vpn')).host;
    await swarmctl(`volume move s_behind --to ${lab.hosts.find((one) => one !== home)}`);
    assert.deepEqual(await currentNames(), names);
  });

  test('comes with a backup to another stack', async () => {
    await swarmctl('backup run s_data');
    await swarmctl('backup restore s_data --as copy_data --yes');
    await deploy('copy');
    await assertKept('copy_mq');
  });

  test('stays while its stack is down', async () => {
    await swarmctl('stack down --project-name s');
    await deploy();
    assert.deepEqual(await currentNames(), names);
  });
});
