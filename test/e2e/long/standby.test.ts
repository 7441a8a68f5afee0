// @covers manager/data/standby worker/engine/data/standby swarmd/node-rpc

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
} from '../../../common/api/data/cluster-volumes.ts';
import type { StandbyCopyObject } from '../../../common/api/data/volume-policies.ts';
import { Api } from '../../bench/support/api.ts';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

/** A service with two volumes changes between two workers. Each test leaves it with a fresh standby copy. */
const skip = noLab;
const BUSYBOX = image('busybox');
const WRITER = `mkdir /www; hostname >/www/index.html; httpd -h /www
while :; do hostname >>/wal/log; hostname >>/data/log; sleep 0.2; done`;
/** Holds an update in mid-run while the gate exists. It runs after the snapshot, before the transfer. */
const HOOK = 'while [ -e /data/gate ]; do touch /data/held; sleep 0.1; done';
let lab: Lab;
let [home, spare] = ['worker-1', 'worker-2'];

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const attempt = (line: string) => lab.trySwarmctl(lab.manager, ...line.split(' '));
const fileOn = (host: string, name: string, volume = 'data') =>
  lab.stateFile(host, `volumes/${volume}/_data/${name}`);
const logOn = (host: string, volume = 'data') => readFileSync(fileOn(host, 'log', volume), 'utf8');
const whySays = (pattern: RegExp) =>
  converges(async () =>
    assert.match((await attempt('why db')).stdout.replaceAll(/\s+/g, ' '), pattern),
  );

/** Waits for a standby copy whose snapshot begins after this call. Returns the log that it must have. */
async function freshCopy(): Promise<string> {
  const [log, since] = [logOn(home), Date.now()];
  await converges(async () => {
    const { Node, TakenAt } = await standby();
    assert.ok(Node === spare && Date.parse(TakenAt) > since, `${Node} ${TakenAt}`);
  });
  return log;
}

async function standby(): Promise<StandbyCopyObject> {
  const { Volumes } = await new Api(
    lab.file(lab.manager, 'run/swarm/cluster.sock'),
  ).call<ClusterVolumes>('GET', CLUSTER_VOLUMES_PATH);
  const current = Volumes.find(({ Name, State }) => Name === 'data' && State === 'owned');
  return current?.Protection?.Standby?.Copy ?? assert.fail(JSON.stringify(current));
}

async function inMidRun(
  fault: () => Promise<unknown>,
  prepare?: () => Promise<unknown>,
): Promise<void> {
  rmSync(fileOn(home, 'held'), { force: true });
  writeFileSync(fileOn(home, 'gate'), '');
  await prepare?.();
  await converges(async () => assert.ok(existsSync(fileOn(home, 'held'))));
  await fault();
  rmSync(fileOn(home, 'gate'), { force: true });
}

async function promote(expected: string): Promise<void> {
  await whySays(/which is down.*swarmctl volume promote data/);
  assert.match(await swarmctl('volume promote --yes wal'), /Promoted wal, data on/);
  [home, spare] = [spare, home];
  assert.ok(logOn(home).startsWith(expected), 'writes from before the snapshot are missing');
  assert.ok(logOn(home, 'wal').length >= expected.length);
}

/** The old home stops its writer, and keeps its copy until that is removed by name. */
async function assertRetired(): Promise<void> {
  await converges(async () => assert.equal(await lab.swarmctl(spare, 'ps', '-q'), ''));
  const log = logOn(spare);
  await freshCopy();
  await lab.swarmctl(spare, 'container', 'prune', '-f');
  await lab.swarmctl(spare, 'volume', 'prune', '-af');
  assert.equal(logOn(spare), log);
}

/** The hosts that answer by VIP, task name, published port and route. */
async function responders(): Promise<string[]> {
  const address = inUrl(lab.address(lab.manager));
  const curl = `curl -fsk -m 3 --noproxy * --connect-to ::${address}:`.split(' ');
  const results = await Promise.all([
    ...['db', 'tasks.db'].map((name) => attempt(`exec client timeout 3 wget -qO- http://${name}`)),
    ...['http://db.test:8080', 'https://db.test'].map((url) => lab.client(...curl, url)),
  ]);
  return results.flatMap(({ stdout }) => lines(stdout));
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2, disk: '1g' });
  await swarmctl('network create -d overlay --attachable app');
  await swarmctl(`run -d --name client --network app ${BUSYBOX} sleep 1d`);
  await swarmctl(`node update --availability pause ${spare}`);
  const flags = [
    '--mount src=data,dst=/data --mount src=wal,dst=/wal --constraint node.role==worker',
    '--network app -p 8080:80 --route db.test:80 --hostname {{.Node.Hostname}}',
    '--stop-signal KILL --update-monitor 100ms --restart-delay 100ms',
  ];
  await swarmctl(`service create --name db ${flags.join(' ')} ${BUSYBOX} sh -c`, WRITER);
  await swarmctl('volume update data --standby 2s --snapshot-max-pause 1m --snapshot-after', HOOK);
});
after(() => lab?.down());

test('the first copy waits for an eligible node, and cannot be promoted beside its home', {
  skip,
}, async () => {
  await whySays(/no node is eligible for the standby copy of data, wal/);
  await swarmctl(`node update --availability active ${spare}`);
  await freshCopy();
  assert.match((await attempt('volume promote -y data')).stderr, /is intact.*volume move data/s);
});

test('a move without a target starts from the standby copy', { skip }, async () => {
  writeFileSync(fileOn(home, 'static'), 'unchanged');
  await freshCopy();
  const copies = lab.stateFile(spare, 'volumes/.standby');
  const copied = readdirSync(copies).map((dir) => `${copies}/${dir}/_data/static`);
  const { ino } = statSync(copied.find(existsSync) ?? assert.fail());
  assert.match(await swarmctl('volume move data'), new RegExp(`Moved data, wal to ${spare}`));
  assert.equal(statSync(fileOn(spare, 'static')).ino, ino, 'the file was sent again');
  [home, spare] = [spare, home];
  await converges(async () => assert.ok(logOn(home).startsWith(`${logOn(spare)}${home}`)));
  // The old task's exited container must not block this.
  await converges(() => lab.swarmctl(spare, 'volume', 'rm', 'wal'));
  await freshCopy();
});

test('updates continue after the leader is killed in mid-run', { skip }, async () => {
  await inMidRun(() => lab.verb('kill', lab.manager));
  await lab.verb('restart', lab.manager);
  await freshCopy();
});

test('the last copy survives a full disk, and power loss at both ends in mid-run', {
  skip,
}, async () => {
  const log = await freshCopy();
  const filler = lab.stateFile(spare, 'filler');
  await inMidRun(() => lab.tryExec(spare, 'dd', 'if=/dev/zero', `of=${filler}`, 'bs=1M'));
  await whySays(/could not be updated.*space/);
  await inMidRun(async () => {
    rmSync(filler);
    await lab.verb('poweroff', spare);
  });
  await whySays(new RegExp(`${spare} is down`));
  await inMidRun(
    () => lab.verb('poweroff', home),
    () => lab.verb('restart', spare),
  );
  await promote(log);
  await lab.verb('restart', spare);
  await assertRetired();
});

test('a writer that is cut off from the managers alone gets no traffic after a promotion', {
  skip,
}, async () => {
  const log = await freshCopy();
  const rule =
    'table inet cut { chain out { type filter hook output priority 0; tcp dport 2377 drop; }; }';
  await lab.exec(home, 'nft', rule);
  await promote(log);
  assert.match(await lab.swarmctl(home, 'volume', 'ls', '-q'), /^data\.replaced-/m);
  await converges(async () => assert.deepEqual(await responders(), [home, home, home, home]));
  await swarmctl('service scale db=0');
  await converges(async () => assert.equal(await lab.swarmctl(home, 'ps', '-q'), ''));
  assert.deepEqual(await responders(), []);
  assert.notEqual(await lab.swarmctl(spare, 'ps', '-q'), '');
  await swarmctl('service scale db=1');
  await lab.exec(spare, 'nft', 'delete table inet cut');
  await assertRetired();
});
