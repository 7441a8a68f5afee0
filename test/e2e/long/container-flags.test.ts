// @covers swarmctl/container swarmctl/commands/container worker/engine/container worker/engine/exec
// @covers worker/engine/archive worker/runtime

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { deviceWeightWarnings } from '../../../worker/engine/container/spec/block-limits.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const B = image('busybox');
const WORKER = 'worker-1';
let lab: Lab;
let dir: string;

const swarmctl = (line: string, ...more: string[]) =>
  lab.swarmctl(WORKER, ...line.split(' '), ...more);
const cluster = (line: string, ...more: string[]) =>
  lab.swarmctl(lab.manager, '--cluster', ...line.split(' '), ...more);
const sh = (flags: string, script: string) => swarmctl(`run --rm ${flags} ${B} sh -c`, script);
const inBox = (script: string) => swarmctl('exec box sh -c', script);
const onHost = (script: string) =>
  execFileSync('sh', ['-ec', script], { cwd: dir, encoding: 'utf8' }).trim();

before(async () => {
  if (skip) return;
  dir = mkdtempSync(join(tmpdir(), 'container-flags-'));
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 1 });
  await lab.swarmctl(lab.manager, ...'network create -d overlay --attachable net'.split(' '));
  const flags = '--net net --net-alias db --ipc shareable --annotation team=blue -v shared:/data';
  await swarmctl(`run -d --init --name box ${flags} ${B} sleep 1d`);
});
after(async () => {
  await lab?.down();
  if (dir) rmSync(dir, { recursive: true });
});

test('--net, --net-alias, --link and --dns-opt configure DNS', { skip }, async () => {
  const script = 'ping -c1 db && ping -c1 old && cat /etc/resolv.conf';
  assert.match(await sh('--net net --link box:old --dns-opt attempts:4', script), /attempts:4/);
});

test('namespaces are private, or those of the node or of a container', { skip }, async () => {
  const script = 'for n in pid ipc uts cgroup; do readlink /proc/self/ns/$n; done';
  const [node, box] = [await lab.exec(WORKER, 'sh', '-c', script), await inBox(script)];
  assert.equal(await sh('--pid host --ipc host --uts host --cgroupns host', script), node);
  const joined = await sh('--pid container:box --ipc container:box --cgroupns private', script);
  assert.deepEqual(
    lines(joined).map((one) => (node.includes(one) ? 'node' : box.includes(one) ? 'box' : 'own')),
    ['box', 'box', 'own', 'own'],
  );
  await sh('--pid container:box --ipc container:box', 'echo hi >/dev/shm/a; sleep 2d &');
  assert.equal(await inBox('cat /dev/shm/a'), 'hi');
  await converges(async () => assert.doesNotMatch(await inBox('ps'), /sleep 2d/));
  await assert.rejects(
    sh('--uts host -h other', 'test $(hostname) = other'),
    /--hostname .* ignored/,
  );
});

test('an annotation reaches the OCI bundle', { skip }, async () => {
  const pid = await swarmctl('inspect -f {{.State.Pid}} box');
  // The shim runs in the bundle's directory.
  const script = `cat /proc/$(cut -d' ' -f4 /proc/${pid}/stat)/cwd/config.json`;
  assert.equal(JSON.parse(await lab.exec(WORKER, 'sh', '-c', script)).annotations.team, 'blue');
});

test('block I/O limits and device rules reach the cgroup', { skip }, async (t) => {
  const disk = onHost('truncate -s 4M disk; losetup --find --show --partscan disk');
  t.after(() => onHost(`losetup -d ${disk}`));
  const limits = ['read-bps', 'read-iops', 'write-bps', 'write-iops'].map(
    (name, at) => `--device-${name} ${disk}:${5001 + at}`,
  );
  const script = 'cd /sys/fs/cgroup; cat io.max || cat blkio/blkio.throttle.*_device';
  assert.match(
    await sh(limits.join(' '), script),
    /5001\n.* 5002\n.* 5003\n.* 5004|rbps=5001 wbps=5003 riops=5002 wiops=5004/,
  );
  const weights = { BlkioWeightDevice: [{ Path: disk, Weight: 100 }] };
  assert.match(String(await deviceWeightWarnings(weights)), /requires the BFQ scheduler/);
  onHost(`addpart ${disk} 1 2048 2048`);
  await assert.rejects(sh(`--device-read-bps ${disk}p1:1m`, 'true'), /name the whole disk/);

  const numbers = onHost(`stat -c '%Hr %Lr' ${disk}`);
  const read = `mknod /dev/disk b ${numbers} && head -c 3 /dev/disk | wc -c`;
  const rule = `--device-cgroup-rule=b ${numbers.replace(' ', ':')} r`;
  assert.equal(await sh('--net none', read), '0');
  assert.equal(await swarmctl('run --rm', rule, B, 'sh', '-c', read), '3');
});

test('--volumes-from shares data, also through the cluster API', { skip }, async () => {
  await cluster(`run --rm --volumes-from box ${B} touch /data/a`);
  assert.equal(await inBox('ls /data'), 'a');
  await assert.rejects(sh('--volumes-from box:ro', 'rm /data/a'), /Read-only/);
});

test('--volumes-from refuses a mistyped mode', { skip }, async () => {
  await assert.rejects(sh('--volumes-from box:readonly', 'true'), /CONTAINER:ro/);
});

test('--volumes-from mounts a target once, and copies nothing into it', { skip }, async () => {
  await swarmctl(`create --name second -v second:/data -v empty:/etc:nocopy ${B} true`);
  await swarmctl(`create --name both --volumes-from box --volumes-from second ${B} true`);
  const names = await swarmctl('inspect both -f', '{{range .Mounts}}{{.Name}} {{end}}');
  assert.deepEqual(
    [names.split(' ').sort(), await sh('-v empty:/v', 'ls /v')],
    [['empty', 'second'], ''],
  );
});

test('--volumes-from blocks a move while it runs, and cannot mount a stale copy', {
  skip,
}, async () => {
  const move = () =>
    lab.swarmctl(lab.manager, 'volume', 'move', `${WORKER}/moved`, '--to', lab.manager);
  await swarmctl(`run --name owner -v moved:/data ${B} touch /data/a`);
  await swarmctl(`run -d --init --name heir --volumes-from owner ${B} sleep 1d`);
  await assert.rejects(move(), /in use/);
  await swarmctl('stop heir');
  await move();
  await assert.rejects(swarmctl('start heir'), /is stale/);
  await assert.rejects(sh('--volumes-from owner:ro', 'true'), /is stale/);
});

test('diff, commit, export and update reach another node; the last three are audited', {
  skip,
}, async () => {
  await inBox('echo kept >/note; rm /bin/yes');
  assert.match(await cluster('diff box'), /^C \/bin\nD \/bin\/yes\n.*^A \/note$/ms);
  assert.match(await cluster('commit box copy:1 -c', 'CMD cat /note'), /^sha256:/);
  assert.equal(await swarmctl('run --rm copy:1'), 'kept');
  await cluster(`export -o ${dir}/box.tar box`);
  assert.equal(onHost('tar -xOf box.tar note'), 'kept');
  assert.equal(await cluster('update -m 64m --pids-limit 50 box'), 'box');
  const script =
    'cd /sys/fs/cgroup; cat memory.max pids.max || cat memory/memory.limit_in_bytes pids/pids.max';
  assert.equal(await inBox(script), '67108864\n50');
  const audit = await lab.swarmctl(
    lab.manager,
    'audit',
    '--format',
    '{{.Action}} {{.Object}} {{.Detail}}',
  );
  assert.deepEqual(
    lines(audit)
      .map((line) => line.trim())
      .filter((line) => /^container.(commit|export|update)/.test(line)),
    [
      'container.commit worker-1/box image docker.io/library/copy:1',
      'container.export worker-1/box',
      'container.update worker-1/box',
    ],
  );
});

test('a viewer may use none of them, and an admin all', { skip }, async () => {
  const env = ['env', '-u', 'SWARM_HOST', '-u', 'DOCKER_HOST', `DOCKER_CONFIG=${dir}`];
  for (const role of ['viewer', 'admin']) {
    await lab.exec(lab.manager, ...env, 'swarmctl', 'user', 'create', `u-${role}`, '--role', role);
    for (const line of ['diff', 'commit', `export -o ${dir}/user.tar`, 'update -c 512']) {
      const words = `DOCKER_CONTEXT=swarm-u-${role} swarmctl container ${line} box`.split(' ');
      const { code, stderr } = await lab.tryExec(lab.manager, ...env, ...words);
      assert.equal(code, role === 'admin' ? 0 : 1, `${line}: ${stderr}`);
      if (code) assert.match(stderr, /viewer/);
    }
  }
});

test('a local file that cannot be read or written is named', { skip }, async (t) => {
  onHost(`mkdir -p tree closed/sub; printf 'FROM scratch\\nCOPY . /' >tree/Dockerfile
    echo a >tree/file; chmod 0 tree/file closed; mkfifo fifo`);
  // Without these capabilities, file modes bind root too.
  const prefix = `env -C ${dir} setpriv --bounding-set -dac_override,-dac_read_search swarmctl`;
  const unreadable = /permission denied.*tree\/file|tree\/file.*permission denied/;
  const closed = /permission denied.*closed|closed.*permission denied/;
  for (const [line, message] of [
    ['--cluster cp tree/file box:/', unreadable],
    ['--cluster cp tree box:/', unreadable],
    ['--cluster cp box:/bin closed', closed],
    ['--cluster cp box:/bin closed/sub/bin', closed],
    ['build tree', unreadable],
    ['build closed/sub', closed],
    ['load -i tree/file', unreadable],
    ['load -i tree', /cannot read tree: it is a directory/],
    ['import tree/file', unreadable],
    [`create --env-file tree/file ${B}`, unreadable],
    ['secret create s tree/file', unreadable],
    ['volume import -i tree/file manager/new', unreadable],
    [`--cluster save -o closed/a ${B}`, closed],
    [`--cluster save -o fifo ${B}`, /fifo is not a file/],
    ['--cluster export -o closed/a box', closed],
  ] as const) {
    await t.test(line, async () => {
      const { code, stderr } = await lab.tryExec(lab.manager, ...`${prefix} ${line}`.split(' '));
      assert.match(stderr, message);
      assert.doesNotMatch(stderr, /swarmd/);
      assert.ok(code === 1 || code === 125, `exit code ${code}`);
    });
  }
  assert.ok(statSync(join(dir, 'fifo')).isFIFO());
});
