// @covers worker/engine/disk swarmctl/commands/system swarmd/api/routes/system swarmd/cluster-api/selected-nodes.ts

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { explainedUsage } from '../disk-usage.ts';
import { converges, image, Lab, lines, noLab, QUICK } from '../lab.ts';

const skip = noLab;
const WORKER = 'worker-1';
const STATE = '/var/lib/swarm';
const BUSYBOX = image('busybox');
let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const onWorker = (script: string) => lab.exec(WORKER, 'sh', '-ec', script);
const volumes = async () => lines(await swarmctl('--cluster volume ls -q')).sort();

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1, disk: '256m' });
});
after(() => lab?.down());

test('df explains an empty node', { skip }, async () => {
  for (const host of lab.hosts) await explainedUsage(lab, host);
});

test('df explains a busy node, and names its copies', { skip }, async (t) => {
  await swarmctl('network create -d overlay app');
  const create = 'service create -q --name db --network app --mount src=books,dst=/data';
  const script =
    'echo started; head -c 3000000 /dev/urandom | tee /data/rows >/layer; exec sleep 1d';
  await swarmctl(
    `${create} --constraint node.role==manager`,
    ...QUICK,
    BUSYBOX,
    'sh',
    '-c',
    script,
  );
  await swarmctl('service update -q --constraint-rm node.role==manager db');
  await swarmctl(`volume move books --to ${WORKER}`);
  await swarmctl('volume export books -o /run/books.tar');
  await swarmctl('volume import books --stop --force -i /run/books.tar');
  await swarmctl('volume update --standby 1h books');
  await onWorker(`
    swarmctl run --name done -v odd:/odd ${BUSYBOX} seq 20000 >/dev/null
    cd ${STATE}/volumes/odd/_data
    truncate -s 1G sparse
    for i in $(seq 2000); do echo >$i; done
    mkdir 'a mount' && mount -t tmpfs none 'a mount' && fallocate -l 9m 'a mount/file'`);
  await converges(async () => {
    const details = await swarmctl('--cluster system df -v');
    assert.match(details, /^manager\S*\/books +Standby Copies +3/m);
    assert.match(details, /^worker-1\/books +Snapshots +3/m);
    assert.match(details, /^worker-1\/books\.replaced-\w+ +Kept Copies +3/m);
  });
  await explainedUsage(lab, lab.manager);
  const rows = await explainedUsage(lab, WORKER);
  for (const type of ['Images', 'Image Content', 'Containers', 'Container Logs'])
    assert.ok((rows.get(type) ?? 0) > 500_000, type);
  t.diagnostic(await swarmctl('--cluster system df'));
  assert.doesNotMatch(await swarmctl(`system df --node ${WORKER}`), /Raft|manager/);
  await onWorker(
    `umount '${STATE}/volumes/odd/_data/a mount'; swarmctl rm done; swarmctl volume rm odd`,
  );
});

test('no prune removes what a service needs, or a copy of its data', { skip }, async () => {
  await swarmctl('service scale db=0');
  await converges(async () => assert.deepEqual(lines(await onWorker('swarmctl ps -q')), []));
  await swarmctl(`service update -d --image ${image('whoami')} db`);
  const before = await volumes();
  await swarmctl('--cluster system prune -af --volumes');
  assert.doesNotMatch(await swarmctl('--cluster system df'), /Snapshots/);
  for (const host of lab.hosts) {
    // Before API 1.42, `--volumes` includes named volumes.
    await lab.exec(
      host,
      ...'env DOCKER_API_VERSION=1.41 docker system prune -af --volumes'.split(' '),
    );
  }
  assert.deepEqual(await volumes(), before);
  assert.match(await swarmctl('system df'), /^Standby Copies +1/m);
  assert.match(await swarmctl('network ls'), / app /);
  assert.match(await swarmctl('service logs db'), /started/);
  assert.match(await onWorker('swarmctl images --digests'), /busybox/);
});

test('prune frees a full disk, on the named node only', { skip }, async (t) => {
  await swarmctl(`create --name spared ${BUSYBOX}`);
  await onWorker(
    `swarmctl pull ${image('nginx')}; swarmctl run ${BUSYBOX} sh -c 'cat /dev/zero >/hog' || true`,
  );
  const output = await swarmctl(`system prune -af --node ${WORKER}`);
  t.diagnostic(output);
  assert.match(output, /^worker-1: \d{3}(\.\d)?MB$/m);
  assert.match(output, /Kept copies .* "swarmctl volume kept"\.\s*$/);
  await swarmctl('rm spared');
});

test('an unreachable node is named and fails the command', { skip }, async (t) => {
  await swarmctl(`create ${BUSYBOX}`);
  await lab.verb('poweroff', WORKER);
  const prune = 'swarmctl --cluster system prune'.split(' ');
  const { code, stdout, stderr } = await lab.tryExecWith('y\n', lab.manager, ...prune);
  t.diagnostic(stdout + stderr);
  assert.equal(code, 1);
  assert.match(stdout, /on all nodes:.*Deleted Containers:.*worker-1: 0B \(failed\)/s);
  assert.match(stderr, /not everything was pruned: .*worker-1/);
  assert.match(await swarmctl('--cluster system df'), /^worker-1 +N\/A/m);
});
