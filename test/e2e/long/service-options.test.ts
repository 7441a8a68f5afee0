// @covers worker/agent/container worker/runtime/oci swarmctl/service/spec

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** The effects of service options and of secret rotation in real containers, on one host. */
const skip = noLab;
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 0 });
});
after(() => lab?.down());

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const words = (line: string) => line.split(' ');
const FAST = words('--stop-grace-period 0s --update-monitor 100ms --no-resolve-image -q');

const create = (name: string, ...flags: string[]) =>
  swarmctl('service', 'create', '--name', name, ...FAST, ...flags, image('alpine'), 'sleep', '600');
const update = (name: string, ...flags: string[]) =>
  swarmctl('service', 'update', '-q', ...flags, name);

async function inTask(service: string, script: string): Promise<string> {
  const filter = `label=com.docker.swarm.service.name=${service}`;
  const [id = ''] = lines(await swarmctl('ps', '-q', '--filter', filter));
  return (await swarmctl('exec', id, 'sh', '-c', script)).trim();
}

const cgroupFile = (v2: string, v1: string) =>
  `cd /sys/fs/cgroup; cat ${v2} 2>/dev/null || cat ${v1}`;
const SHM_KIB = "df -k /dev/shm | awk 'NR == 2 { print $2 }'";
const MOUNTS = 'mkdir -p /scratch; mount -t tmpfs none /scratch 2>/dev/null && echo yes || echo no';

test('sizes, names and cgroup limits apply, and can be removed', { skip }, async () => {
  const flags = '--shm-size 8m --domainname example.org --cpu-quota 20000 --cpu-period 50000';
  await create('limited', ...words(`${flags} --network-mode none`));
  assert.equal(await inTask('limited', SHM_KIB), '8192');
  assert.equal(await inTask('limited', 'cat /proc/sys/kernel/domainname'), 'example.org');
  assert.match(await inTask('limited', cgroupFile('cpu.max', 'cpu*/cpu.cfs_quota_us')), /^20000/);
  assert.doesNotMatch(await inTask('limited', 'ls /sys/class/net'), /eth/);
  assert.equal(await inTask('limited', MOUNTS), 'no');
  await update('limited', ...words('--option-rm shm-size --option-rm network-mode'));
  assert.equal(await inTask('limited', SHM_KIB), '65536');
  assert.match(await inTask('limited', 'ls /sys/class/net'), /eth0/);
  assert.equal(await inTask('limited', 'cat /proc/sys/kernel/domainname'), 'example.org');
});

test('privileged mode and host namespaces apply, and can be removed', { skip }, async () => {
  const namespaces = 'for n in pid ipc uts net; do readlink /proc/self/ns/$n; done';
  await create('agent', ...words('--privileged --pid host --ipc host --uts host --network host'));
  const ofHost = lines(await lab.exec(lab.manager, 'sh', '-c', namespaces));
  assert.deepEqual(lines(await inTask('agent', namespaces)), ofHost);
  assert.equal(await inTask('agent', MOUNTS), 'yes');
  await update('agent', ...words('--privileged=false --option-rm pid'));
  const [pid, ...others] = lines(await inTask('agent', namespaces));
  assert.notEqual(pid, ofHost[0]);
  assert.deepEqual(others, ofHost.slice(1));
  assert.equal(await inTask('agent', MOUNTS), 'no');
});

test('security options apply, and can be removed', { skip }, async () => {
  const state = `awk '/^(NoNewPrivs|Seccomp):/ { print $2 }' /proc/self/status;
    grep -c ' /proc/sys ' /proc/mounts || true`;
  const options = ['no-new-privileges', 'seccomp=unconfined', 'systempaths=unconfined'];
  await create('open', ...options.flatMap((option) => ['--security-opt', option]));
  assert.deepEqual(lines(await inTask('open', state)), ['1', '0', '0']);
  await update('open', ...words('--security-opt-rm seccomp --security-opt-rm systempaths'));
  assert.deepEqual(lines(await inTask('open', state)), ['1', '2', '1']);
});

test("an image's labels enable no option", { skip }, async () => {
  const label = 'swarm.container.privileged=true';
  await swarmctl('create', '--name', 'base', '--label', label, image('alpine'));
  await lab.exec(lab.manager, 'docker', 'commit', 'base', 'labelled');
  assert.match(await swarmctl('image', 'inspect', 'labelled'), /swarm.container.privileged/);
  await swarmctl('service', 'create', '--name', 'plain', ...FAST, 'labelled', 'sleep', '600');
  assert.equal(await inTask('plain', MOUNTS), 'no');
});

test('rotation rolls every user, keeps targets and removes unneeded versions', {
  skip,
}, async () => {
  const store = async (verb: string, data: string, ...flags: string[]) => {
    await lab.exec(lab.manager, 'sh', '-c', 'printf %s "$0" >/run/data', data);
    return swarmctl('secret', verb, ...flags, 'pw', '/run/data');
  };
  const names = async () => lines(await swarmctl('secret', 'ls', '--format', '{{.Name}}'));
  const read = 'stat -c %u:%g:%a /run/secrets/db; cat /run/secrets/db';
  await store('create', 'one');
  await create('a', '--secret', 'source=pw,target=db,uid=7,gid=8,mode=0440');
  await store('rotate', 'two');
  assert.deepEqual(lines(await inTask('a', read)), ['7:8:440', 'two']);
  await create('b', '--secret', 'pw');
  assert.equal(await inTask('b', 'cat /run/secrets/pw'), 'two');

  const versions = () => swarmctl('service', 'inspect', '-f', '{{.Version.Index}}', 'a', 'b');
  const unchanged = await versions();
  await store('rotate', 'two');
  assert.deepEqual([await versions(), await names()], [unchanged, ['pw', 'pw.v2']]);

  await store('rotate', 'three', '--detach');
  assert.deepEqual(await names(), ['pw.v2', 'pw.v3']);
  await converges(async () => {
    assert.deepEqual(lines(await inTask('a', read)), ['7:8:440', 'three']);
    assert.equal(await inTask('b', 'cat /run/secrets/pw'), 'three');
  });
  await assert.rejects(store('create', 'four'), /already exists, as pw.v3/);
  await update('b', '--secret-rm', 'pw');
  assert.equal(await inTask('b', 'test -e /run/secrets/pw || echo gone'), 'gone');
});
