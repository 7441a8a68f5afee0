// @covers manager/consensus manager/store swarmd/machine worker/engine/record worker/runtime/io

import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { eventually } from '../../support/eventually.ts';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';
import { startWebhookReceiver, type WebhookReceiver } from '../webhook-receiver.ts';

/** A manager whose disk is full: real daemons on a real, small file system. */
const skip = noLab;
const STATE = '/var/lib/swarm';
const DISK = '96m';
const BALLAST = `${STATE}/ballast`;
const FULL = /Raft has stopped on this manager: .*No space left on device/;
const REFUSED = /disk is full, so it accepts only removals: .*No space left on device/;
/** Longer than a removal resumes the leader's work. */
const SUSPENSION_TIMEOUT_MS = 240_000;

async function fill(lab: Lab, host: string): Promise<void> {
  const dd = await lab.tryExec(
    host,
    'dd',
    'if=/dev/zero',
    `of=${BALLAST}`,
    'bs=4k',
    'oflag=append',
    'conv=notrunc',
  );
  assert.match(dd.stderr, /No space left on device/);
}

const makeRoom = (lab: Lab, host: string) => lab.exec(host, 'rm', BALLAST);

/** Writes until one is refused: those that were not, and why. */
async function writeUntilRefused(lab: Lab, host: string, prefix: string, bytes = 4_000) {
  const acknowledged: string[] = [];
  for (let i = 0; ; i++) {
    const name = `${prefix}-${i}`;
    const data = 'x'.repeat(bytes);
    const { code, stderr } = await lab.tryExecWith(
      data,
      host,
      'swarmctl',
      'config',
      'create',
      name,
      '-',
    );
    if (code !== 0) return { acknowledged, stderr };
    acknowledged.push(name);
  }
}

async function configs(lab: Lab, host: string): Promise<Set<string>> {
  return new Set(lines(await lab.swarmctl(host, 'config', 'ls', '--format', '{{.Name}}')));
}

function assertHolds(found: ReadonlySet<string>, wanted: readonly string[]): void {
  assert.deepEqual(
    wanted.filter((name) => !found.has(name)),
    [],
  );
}

async function statusOf(lab: Lab, from: string, host: string): Promise<string> {
  const format = '{{.Hostname}} {{.ManagerStatus}}';
  const rows = lines(await lab.swarmctl(from, 'node', 'ls', '--format', format));
  return rows.find((row) => row.startsWith(`${host} `))?.split(' ')[1] ?? '';
}

describe('three managers, and the disk of the leader is full', { skip }, () => {
  let lab: Lab;
  let acknowledged: readonly string[] = [];
  let [small, other] = ['', ''];
  let receiver: WebhookReceiver;
  after(async () => {
    await lab?.down();
  });

  test('another leads, nothing acknowledged is lost, the swarm goes on', async () => {
    lab = await Lab.up({ managers: 3, workers: 0, disk: DISK });
    small = await lab.leader(lab.manager);
    const others = lab.hosts.filter((host) => host !== small);
    other = others[0] as string;
    // It must not ask for the unlock key when it goes on: it has been unlocked.
    await lab.swarmctl(small, 'swarm', 'update', '--autolock');
    await converges(async () => {
      assert.match(
        await lab.exec(small, 'cat', `${STATE}/swarm/raft/keys.json`),
        /"locked": ?true/,
      );
    });
    receiver = await startWebhookReceiver(lab, small);
    await lab.swarmctl(small, 'webhook', 'create', 'ops', receiver.url);
    await fill(lab, small);
    const create = ['swarmctl', 'config', 'create', 'page', '-'];
    await lab.tryExecWith('x'.repeat(8_000), small, ...create);
    await converges(async () => {
      assert.notEqual(await lab.leader(other), small);
      assert.match((await lab.trySwarmctl(other, 'why', small)).stdout, /state directory is full/);
    });
    // As a follower it accepts writes, until its reserve is used up.
    ({ acknowledged } = await writeUntilRefused(lab, small, 'before', 200_000));
    assert.notEqual(acknowledged.length, 0);
    await lab.writeConfig(other, 'on');
    for (const host of others) assertHolds(await configs(lab, host), [...acknowledged, 'on']);
  });

  test('it says so, and the others say that they miss it', async () => {
    await converges(async () => {
      assert.equal(await statusOf(lab, other, small), 'Unreachable');
      const { stderr } = await lab.trySwarmctl(other, 'info');
      assert.match(stderr, /1 of 3 managers cannot be reached/);
      assert.match((await lab.trySwarmctl(other, 'why')).stdout.replace(/\s+/g, ' '), FULL);
      assert.ok((await receiver.alertsOf(small)).includes('firing store-unwritable'));
    });
    const own = await lab.trySwarmctl(small, 'why');
    assert.match(own.stdout.replace(/\s+/g, ' '), /Raft has stopped on manager-.*No space left/);
    assert.equal(own.code, 1);
    assert.match(await lab.swarmctl(small, 'alert', 'ls'), /store-unwritable/);
    assert.match(await lab.swarmctl(small, 'info'), new RegExp(`Error: ${FULL.source}`));
    assert.match(await lab.verb('logs', small), /the raft log cannot be written/);
    const refused = await lab.trySwarmctl(small, 'config', 'create', 'refused', '/etc/hostname');
    assert.match(refused.stderr, FULL);
    assert.match(refused.stderr, /Check the disk that holds \/var\/lib\/swarm/);
  });

  test('with room it goes on by itself', async () => {
    await makeRoom(lab, small);
    await converges(async () =>
      assert.match(await statusOf(lab, small, small), /^(Reachable|Leader)$/),
    );
    await lab.writeConfig(small, 'after');
    const all = [...acknowledged, 'on', 'after'];
    for (const host of lab.hosts) {
      const found = await configs(lab, host);
      assertHolds(found, all);
      assert.ok(!found.has('refused'));
    }
    assert.doesNotMatch(await lab.swarmctl(small, 'info'), /Error:/);
  });
});

describe('the only manager, and its disk is full', { skip }, () => {
  let lab: Lab;
  let acknowledged: readonly string[] = [];
  let receiver: WebhookReceiver;
  const routeStatus = async (): Promise<string> => {
    const curl = 'curl -s -o /dev/null -w %{http_code} -H Host:site.test'.split(' ');
    return (await lab.client(...curl, `http://${inUrl(lab.address(lab.manager))}/`)).stdout.trim();
  };
  const receives = (alert: string): Promise<void> =>
    converges(async () => assert.ok((await receiver.alertsOf(lab.manager)).includes(alert), alert));
  after(async () => {
    await lab?.down();
  });

  test('writes are refused with the reason, reads go on', async () => {
    lab = await Lab.up({ workers: 0, disk: DISK });
    receiver = await startWebhookReceiver(lab, lab.manager);
    await lab.swarmctl(lab.manager, 'webhook', 'create', 'ops', receiver.url);
    await lab.swarmctl(lab.manager, 'service', 'create', '-q', '--name', 'web', image('whoami'));
    const site = ['--name', 'site', '--route', 'site.test:80,tls=off', image('whoami')];
    await lab.swarmctl(lab.manager, 'service', 'create', '-q', ...site);
    await fill(lab, lab.manager);
    const end = await writeUntilRefused(lab, lab.manager, 'before');
    acknowledged = end.acknowledged;
    assert.match(end.stderr, REFUSED);
    assertHolds(await configs(lab, lab.manager), acknowledged);
    assert.match(await lab.swarmctl(lab.manager, 'node', 'ls'), /manager/);
    assert.match((await lab.trySwarmctl(lab.manager, 'info')).stderr, /only removals are accepted/);
    await receives('firing disk-unwritable');
  });

  test('with a low reserve nothing is known, an alert is sent, and a service is still scaled down', async () => {
    const ctl = (...args: string[]): Promise<string> => lab.swarmctl(lab.manager, ...args);
    // Each update stores the node with its label: 800 kB in all, of a reserve of 1.5 MB.
    for (let i = 0; i < 20; i++)
      await ctl('node', 'update', '--label-add', `a=${i}${'x'.repeat(30_000)}`, lab.manager);
    await ctl('node', 'update', '--label-rm', 'a', lab.manager);
    await eventually(async () => {
      const { stdout, code } = await lab.trySwarmctl(lab.manager, 'why', '--format', 'json', 'web');
      const { verdict, findings } = JSON.parse(stdout) as Diagnosis;
      assert.deepEqual([verdict, findings[0]?.kind], ['unknown', 'store-unwritable']);
      assert.equal(code, 1);
    }, SUSPENSION_TIMEOUT_MS);
    await receives('firing store-unwritable');
    assert.equal(await routeStatus(), '200');
    await ctl('kill', await ctl('ps', '-q', '-f', 'name=site'));
    await converges(async () => assert.equal(await routeStatus(), '503'));
    await ctl('service', 'scale', 'web=0');
    await converges(async () => assert.equal(await ctl('ps', '-q', '-f', 'name=web'), ''));
    await ctl('service', 'rm', 'web');
  });

  test('with room writes are taken again', async () => {
    await makeRoom(lab, lab.manager);
    await lab.writeConfig(lab.manager, 'after');
    assertHolds(await configs(lab, lab.manager), [...acknowledged, 'after']);
    await converges(async () => assert.equal(await routeStatus(), '200'));
    await converges(() => lab.swarmctl(lab.manager, 'why'));
    await receives('resolved store-unwritable');
    await lab.swarmctl(lab.manager, 'service', 'rm', 'site');
  });

  test('what fills the disk without an end can be stopped and removed', async () => {
    const ctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
    const hog = ['sh', '-c', 'while :; do cat /dev/zero >>/data/hog; done 2>/dev/null'];
    await ctl('run', '-d', '--name', 'hog', '-v', 'data:/data', image('busybox'), ...hog);
    await converges(async () => {
      const { stderr } = await lab.trySwarmctl(lab.manager, 'volume', 'create');
      assert.match(stderr, /No space left on device for .*system prune/s);
    });
    await ctl('stop', '--time', '0', 'hog');
    await fill(lab, lab.manager);
    await ctl('rm', 'hog');
    await fill(lab, lab.manager);
    await ctl('volume', 'rm', 'data');
    await makeRoom(lab, lab.manager);
    await lab.writeConfig(lab.manager, 'cleared');
  });

  test('after power cuts its containers run again, and it says what it waits for', async () => {
    const always = ['--name', 'always', '--restart', 'always', '-p', '9090:80', image('whoami')];
    await lab.swarmctl(lab.manager, 'run', '-d', ...always);
    // Otherwise the log of `chatty` can take all the space, and removing the ballast frees too little.
    await lab.exec(lab.manager, 'fallocate', '-l', '32m', BALLAST);
    const chatty = ['--name', 'chatty', '--restart', 'unless-stopped', image('busybox')];
    await lab.swarmctl(lab.manager, 'run', '-d', ...chatty, 'yes', 'x'.repeat(1_000));
    await fill(lab, lab.manager);
    await lab.swarmctl(lab.manager, 'stop', '--time', '0', 'chatty');
    for (let cuts = 0; cuts < 2; cuts++) {
      await fill(lab, lab.manager);
      await lab.verb('poweroff', lab.manager);
      await lab.verb('restart', lab.manager);
      await converges(() => lab.http(lab.manager, 9090));
    }
    const status = ['inspect', '--format', '{{.State.Status}} {{.State.ExitCode}}', 'chatty'];
    assert.deepEqual(lines(await lab.swarmctl(lab.manager, ...status)), ['exited 137']);
    await fill(lab, lab.manager);
    acknowledged = [
      ...acknowledged,
      ...(await writeUntilRefused(lab, lab.manager, 'last')).acknowledged,
    ];
    await converges(async () => {
      assert.match((await lab.trySwarmctl(lab.manager, 'info')).stderr, /is full/);
    });
    // Only the reserve has this removal.
    await lab.swarmctl(lab.manager, 'config', 'rm', 'cleared');
    await lab.verb('poweroff', lab.manager);
    await lab.verb('restart', lab.manager);
    assert.ok(!(await converges(() => configs(lab, lab.manager))).has('cleared'));
    await makeRoom(lab, lab.manager);
    await lab.writeConfig(lab.manager, 'again');
    assertHolds(await configs(lab, lab.manager), [...acknowledged, 'after', 'again']);
  });
});
