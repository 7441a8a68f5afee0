// @covers manager/data/policies manager/admission/protection

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { VolumeProtectionObject } from '../../../common/api/data/volume-policies.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { launch, Tab } from '../dashboard/browser.ts';
import { Tunnel } from '../dashboard/tunnel.ts';
import { converges, image, Lab, noLab } from '../lab.ts';
import { inTasks, runningContainers } from '../upgrade-steps.ts';

/** Each way to declare a policy, and each place that shows it. Each test continues from the one before. */
let lab: Lab;
let project: ProjectDirectory;

const shell = (line: string) => lab.exec(lab.manager, 'sh', '-c', `${line} 2>&1`);
const swarmctl = (line: string) => shell(`swarmctl ${line}`);

function deploy(key: string, every: string): Promise<string> {
  project.compose({
    services: {
      [key]: {
        image: image('busybox'),
        command: 'sleep 3600',
        stop_signal: 'SIGKILL',
        volumes: ['data:/data', './seed:/seed'],
        deploy: { update_config: { monitor: '1s' } },
      },
    },
    volumes: {
      data: {
        'x-standby': { every },
        'x-backup': { target: 'disk', schedule: '0 0 29 2 *' },
        'x-snapshot': { max_pause: '1m', before: 'echo "{{canary" >/data/dump' },
      },
    },
  });
  return swarmctl(`stack deploy -f ${project.file} --resolve-image never --prune app`);
}

async function protectionOf(volume: string): Promise<VolumeProtectionObject | undefined> {
  return JSON.parse(await swarmctl(`volume inspect ${volume}`))[0].Status.Protection;
}

function awaitStandby(volume: string, seconds: number): Promise<void> {
  return converges(async () => {
    const { Standby } = (await protectionOf(volume)) ?? {};
    assert.ok(Standby?.Copy && Standby.Every === seconds * 1e9, JSON.stringify(Standby));
  });
}

describe('standby and backup policies', { skip: noLab }, () => {
  before(async () => {
    project = new ProjectDirectory();
    project.write('seed/file', 'seeded');
    lab = await Lab.up({ workers: 1 });
    const addTarget = 'echo the password | swarmctl backup target add --password-file - disk "$0"';
    await lab.exec(lab.manager, 'sh', '-ec', addTarget, lab.file(lab.manager, 'backups'));
  });
  after(async () => {
    await lab?.down();
    project?.remove();
  });

  test('a Compose file protects a volume and the seeded one beside it', async () => {
    const plan = await deploy('db', '10s');
    assert.match(plan, /volumes\.data\.x-standby\.every: 10s/);
    assert.doesNotMatch(plan, /canary/);
    await awaitStandby('app_data', 10);
    await converges(async () =>
      assert.match((await inTasks(lab, 'app_db', 'cat /data/dump')).join(), /\{\{canary/),
    );
    assert.doesNotMatch(await swarmctl('volume inspect -f "{{.Labels}}" app_data'), /swarm.volume/);
    await swarmctl('backup run app_data');
    for (const line of ['volume ls', 'volume ls --cluster']) {
      const table = await swarmctl(line);
      assert.equal(table.match(/s ago on \S+.* \w+ ago to disk/g)?.length, 2, table);
    }
  });

  test('metrics and the dashboard show the ages', async (t) => {
    const metrics = await shell('curl -sS --unix-socket /run/swarm/swarmd.sock http://d/metrics');
    assert.match(metrics, /^swarm_volume_standby_age_seconds\{volume="app_data"\} \d/m);
    assert.match(
      metrics,
      /^swarm_volume_backup_last_success\w+\{volume="app_data",target="disk"\} \d{10}/m,
    );
    const browser = await launch();
    t.after(() => browser.close());
    const tunnel = await Tunnel.open(lab, 'viewer');
    t.after(() => tunnel.close());
    const tab = await Tab.open(browser, tunnel.link.href);
    await tab.go('Volumes');
    await tab.shows('main', /on \S+, every 10s/, 'to disk, 0 0 29 2 * (UTC)');
    assert.deepEqual([...(await tab.inspect('volume-policies')), ...tab.violations], []);
  });

  test('a change and its rollback restart nothing', async () => {
    const containers = await runningContainers(lab);
    assert.match(await deploy('db', '20s'), /x-standby.every: 10s → 20s\n/);
    await awaitStandby('app_data', 20);
    await swarmctl('stack rollback app');
    await awaitStandby('app_data', 10);
    await converges(async () => assert.deepEqual(await runningContainers(lab), containers));
  });

  test('the status survives a rename and the stack, and ends with the volumes', async () => {
    const { Backup, Group = [] } = (await protectionOf('app_data')) ?? {};
    await deploy('pg', '10s');
    await converges(async () =>
      assert.equal((await protectionOf('app_data'))?.Snapshot?.Service, 'app_pg'),
    );
    await swarmctl('stack rm app');
    const left = await protectionOf('app_data');
    assert.deepEqual([left?.Backup, left?.Group], [Backup, Group]);
    assert.ok(left?.Standby?.Copy);
    for (const name of Group) await converges(() => swarmctl(`volume rm ${left.Home}/${name}`));
    await converges(async () => assert.doesNotMatch(await swarmctl('volume ls'), /app_/));
  });

  test('options protect volumes without a service, on any node', async () => {
    await swarmctl('volume create --standby 1h here');
    await lab.swarmctl('worker-1', 'volume', 'create', 'there');
    await swarmctl('volume update --standby 1h there');
    for (const name of ['here', 'there']) await awaitStandby(name, 3_600);
    await swarmctl('volume prune --all --force');
    assert.match(
      await swarmctl('volume ls'),
      / here .* on worker-1.*\nthere +worker-1 .* on manager/s,
    );
    await swarmctl('volume update --no-standby there');
    await converges(async () => assert.equal(await protectionOf('there'), undefined));
    assert.match(await swarmctl('audit'), /volume\.update .*there.*no standby/);
    assert.match(
      await swarmctl('events --since 1h --until 0s'),
      /volume update there .*standby=1h/,
    );
  });

  test('the docker CLI sets the labels on a service, and nowhere else', async () => {
    const label = 'swarm.volume.standby=1h';
    const workload = `--stop-signal KILL --mount src=labelled,dst=/data,volume-label=${label} ${image('busybox')} sleep 3600`;
    for (const line of [`volume create --label ${label} v`, `create ${workload}`]) {
      const { stderr } = await lab.docker(lab.manager, line.split(' '));
      assert.match(stderr, /only on the mount of a service/);
    }
    await shell(`docker service create -d --no-resolve-image ${workload}`);
    await awaitStandby('labelled', 3_600);
  });
});
