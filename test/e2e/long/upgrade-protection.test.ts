// @covers manager/data/policies manager/data/backups manager/data/standby
// @covers manager/admission/protection

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { BackupObject } from '../../../common/api/data/backups.ts';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
} from '../../../common/api/data/cluster-volumes.ts';
import type { VolumeStandbyObject } from '../../../common/api/data/volume-policies.ts';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { VERSION } from '../../../common/base/version.ts';
import { Api } from '../../bench/support/api.ts';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import { installOn, waitUntilReady } from '../upgrade-steps.ts';

/** Standby copies and backups of 0.3.0, through a rolling upgrade. Each test continues from the one before. */
const RELEASE_0_3_0 = '372e0c89';
const skip = noLab ?? noHistory(RELEASE_0_3_0);
const [HOME, SPARE] = ['worker-1', 'worker-2'];
/** Each service has a volume of its name. The logs only grow, so an earlier state is a prefix. */
const WRITERS = {
  idle: '[ -f /data/log ] || echo once >/data/log; exec sleep 1d',
  busy: 'while :; do date +%s >>/data/log; sleep 0.2; done',
};
const VOLUMES = Object.keys(WRITERS);

interface OldBackup {
  readonly volume: string;
  readonly id: string;
  /** The log before and after the backup's run. */
  readonly earliest: string;
  readonly latest: string;
}

let lab: Lab;
const oldBackups: OldBackup[] = [];
/** The log of `busy` before a standby update of 0.3.0. */
let copiedLog: string;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const logOn = (host: string, volume: string) =>
  readFileSync(lab.stateFile(host, `volumes/${volume}/_data/log`), 'utf8');

async function get<T>(path: string): Promise<T> {
  const api = new Api(lab.file(lab.manager, 'run/swarm/cluster.sock'));
  try {
    return await api.call<T>('GET', path);
  } finally {
    api.close();
  }
}

async function standbyOf(volume: string): Promise<VolumeStandbyObject> {
  const { Volumes } = await get<ClusterVolumes>(CLUSTER_VOLUMES_PATH);
  const current = Volumes.find(({ Name, State }) => Name === volume && State === 'owned');
  return current?.Protection?.Standby ?? assert.fail(JSON.stringify(Volumes));
}

/** Waits for standby copies whose snapshots begin after this call. */
async function waitForFreshCopies(): Promise<void> {
  const since = Date.now();
  for (const volume of VOLUMES) {
    await converges(async () => {
      const standby = await standbyOf(volume);
      const isFresh = standby.Copy?.Node === SPARE && Date.parse(standby.Copy.TakenAt) > since;
      assert.ok(isFresh && !standby.Error, `${volume}: ${JSON.stringify(standby)}`);
    });
  }
}

async function backupIds(volume: string): Promise<string[]> {
  return (await get<BackupObject[]>(`/backups?volume=${volume}`)).map(({ ID }) => ID);
}

/** Returns the ID of the new backup. */
async function backUp(volume: string): Promise<string> {
  const known = await backupIds(volume);
  await swarmctl(`backup run ${volume}`);
  const added = (await backupIds(volume)).filter((id) => !known.includes(id));
  assert.equal(added.length, 1);
  return added[0] as string;
}

async function assertRestores({ volume, id, earliest, latest }: OldBackup, name: string) {
  await swarmctl(`backup restore ${volume} --backup ${id} --as ${name} --node ${HOME}`);
  const log = logOn(HOME, name);
  assert.ok(log.startsWith(earliest) && latest.startsWith(log), `${name} has other data: ${log}`);
}

/** Not retried: a problem that ends by itself would still have notified an operator. */
async function assertNoProblems(): Promise<void> {
  assert.deepEqual(await get('/alerts'), []);
  const { findings } = await get<Diagnosis>('/findings');
  assert.deepEqual(
    findings.filter(({ severity }) => severity !== 'info'),
    [],
  );
}

async function upgrade(host: string): Promise<void> {
  await installOn(lab, host);
  await converges(async () => {
    const version = await swarmctl('node inspect -f {{.Description.Engine.EngineVersion}}', host);
    assert.equal(version, VERSION);
  });
  await waitUntilReady(lab);
}

describe('protected volumes of 0.3.0', { skip }, () => {
  before(async () => {
    lab = await Lab.up({ workers: 2, checkout: checkoutOf(RELEASE_0_3_0) });
    const addTarget = 'echo the password | swarmctl backup target add --password-file - disk "$0"';
    await lab.exec(lab.manager, 'sh', '-ec', addTarget, lab.file(lab.manager, 'backups'));
    await swarmctl(`node update --availability pause ${SPARE}`);
    for (const [name, script] of Object.entries(WRITERS)) {
      const placement = `--mount src=${name},dst=/data --constraint node.role==worker`;
      // Without a hostname, the upgrade would change the idle volume by storing its writer's.
      const flags = `--name ${name} --hostname ${name} ${placement} --stop-signal KILL --update-monitor 100ms`;
      await swarmctl(`service create ${flags} ${image('busybox')} sh -c`, script);
    }
    await swarmctl(`node update --availability active ${SPARE}`);
    for (const volume of VOLUMES) {
      const policies = '--standby 3s --backup disk --backup-keep last=1 --snapshot-max-pause 1m';
      await converges(() => swarmctl(`volume update ${policies} ${volume}`));
      const earliest = logOn(HOME, volume);
      assert.notEqual(earliest, '');
      const id = await backUp(volume);
      oldBackups.push({ volume, id, earliest, latest: logOn(HOME, volume) });
    }
    copiedLog = logOn(HOME, 'busy');
    await waitForFreshCopies();
  });
  after(() => lab?.down());

  test('standby updates continue after the upgrade of each node', async () => {
    // The copies' node precedes the home: while it runs 0.3.0, it overwrites its copies.
    for (const host of [lab.manager, SPARE, HOME]) {
      await upgrade(host);
      await waitForFreshCopies();
    }
  });

  test('the upgrade leaves no alert, and no finding above info', assertNoProblems);

  test('the backups of 0.3.0 restore with their data', async () => {
    for (const backup of oldBackups) await assertRestores(backup, `${backup.volume}-restored`);
  });

  test('new backups succeed, and expire each other', async () => {
    for (const { volume, id: oldId } of oldBackups) {
      await backUp(volume);
      const last = await backUp(volume);
      const remaining = (await backupIds(volume)).filter((id) => id !== oldId);
      assert.deepEqual(remaining, [last]);
    }
    await assertNoProblems();
  });

  test('a backup of 0.3.0 is never expired, since its lineage is unknown', async () => {
    for (const backup of oldBackups) {
      const { volume, id } = backup;
      assert.ok((await backupIds(volume)).includes(id), `the backup of ${volume} was expired`);
      await assertRestores(backup, `${volume}-retained`);
    }
  });

  test("a changed volume's standby copy of 0.3.0 is kept as a volume", async () => {
    const names = lines(await lab.swarmctl(SPARE, 'volume', 'ls', '-q'));
    const kept = names.filter((name) => name.includes('.replaced-'));
    assert.match(kept.join(), /^busy\.replaced-\w{6}$/);
    const log = logOn(SPARE, kept[0] as string);
    assert.ok(log.startsWith(copiedLog) && logOn(HOME, 'busy').startsWith(log), log);
  });

  test('a promotion starts each service with its data', async () => {
    const logs = new Map(VOLUMES.map((volume) => [volume, logOn(HOME, volume)]));
    await waitForFreshCopies();
    await lab.verb('poweroff', HOME);
    for (const [volume, log] of logs) {
      // Refused until the home is marked down.
      await converges(() => swarmctl(`volume promote --yes ${volume}`));
      const task = await lab.swarmctl(SPARE, 'ps', '-q', '--filter', `name=${volume}`);
      const mounted = await lab.swarmctl(SPARE, 'exec', task, 'cat', '/data/log');
      assert.ok(`${mounted}\n`.startsWith(log), `${volume} lacks writes from before its copy`);
    }
  });
});
