import assert from 'node:assert/strict';
import { converges, image } from '../lab.ts';
import { formSwarm, inMachine, install, processes, withMachines } from './installation.ts';
import type { Machine } from './machine.ts';
import { ask } from './requests.ts';

/** The service of `formSwarm` publishes port 80. */
const HTTP_PORT = 8080;
const NEEDRESTART_FILE = '/etc/needrestart/conf.d/swarm-ts.conf';

/** A swarm of two, the same package installed again, a power cut, removal and purge. */
export async function live(suite: string, deb: string): Promise<void> {
  const step = (what: string) => console.log(`${suite}: ${what}`);
  await withMachines({ suite, names: ['first', 'second'], debs: [deb] }, async (machines) => {
    const [first, second] = machines as [Machine, Machine];
    await Promise.all(machines.map((machine) => install(machine, deb)));
    step('installed');
    await formSwarm(first, second);
    await addRoute(first);
    await serves(machines);
    await first.run('systemctl', 'reload', 'swarmd');
    step('a published port and a route answer on both machines');
    const proxy = await proxyPid(first);
    const before = await processes(first);
    await install(first, deb);
    assert.deepEqual(await processes(first), before);
    await first.run('systemctl', 'stop', 'swarmd.socket', 'swarmd');
    await requestRoute(first);
    await first.run('systemctl', 'start', 'swarmd');
    await serves(machines);
    assert.equal(await proxyPid(first), proxy);
    step('an upgrade and a daemon restart leave containers and HAProxy running');
    await survivesNeedrestart(first);
    step('needrestart leaves swarmd running after a library upgrade');
    for (const machine of machines) await machine.powerOff();
    await Promise.all(machines.map((machine) => machine.boot()));
    await serves(machines);
    step('after a power cut all is back by itself');
    await refusesDowngrade(second, deb);
    step('state of a newer release is not given to this one');
    await leavesNothing(second);
    step('removal leaves the state, purge leaves nothing');
  });
}

async function serves(machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) {
    await converges(() => ask(machine));
    await converges(() => requestRoute(machine));
  }
}

async function addRoute(manager: Machine): Promise<void> {
  await manager.run('swarmctl', 'route', 'config', '--http-port', `${HTTP_PORT}`);
  const flags = ['--name', 'site', '--route', 'site.test:80,tls=off'];
  await manager.run('swarmctl', 'service', 'create', ...flags, image('whoami'));
}

/** With bash, because the machines have no HTTP client. */
async function requestRoute(machine: Machine): Promise<void> {
  const script = `exec <>/dev/tcp/${machine.address}/${HTTP_PORT}; printf %s "$0" >&0; timeout 30 cat`;
  const request = 'GET / HTTP/1.0\r\nHost: site.test\r\n\r\n';
  assert.match(await machine.run('bash', '-c', script, request), /host=/);
}

/** Waits until old workers have exited. */
function proxyPid(machine: Machine): Promise<string> {
  return converges(async () => {
    const pids = await machine.run('sh', '-c', 'cat /run/swarm/proxy/*.pid');
    assert.match(pids, /^\d+$/);
    return pids;
  });
}

async function survivesNeedrestart(machine: Machine): Promise<void> {
  const daemonPid = () => machine.run('systemctl', 'show', '--value', '-p', 'MainPID', 'swarmd');
  const needrestart = () => machine.run('sh', '-c', 'needrestart -l -r a 2>&1');
  const installation = ['apt-get', 'install', '-y', '--no-install-recommends', 'needrestart'];
  await machine.run('env', 'NEEDRESTART_SUSPEND=1', ...installation);
  // As dpkg does, this replaces a library that the daemon has mapped.
  const replace = 'l=$(realpath /usr/lib/*/libstdc++.so.6); cp -p "$l" "$l.new"; mv "$l.new" "$l"';
  await machine.run('sh', '-c', replace);
  const before = await daemonPid();
  assert.match(await needrestart(), /being deferred:.*systemctl restart swarmd\.service/s);
  assert.equal(await daemonPid(), before);
  // Shows that the exemption is what kept it running.
  await machine.run('mv', NEEDRESTART_FILE, '/root/exemption');
  await needrestart();
  await machine.run('mv', '/root/exemption', NEEDRESTART_FILE);
  assert.notEqual(await daemonPid(), before);
}

async function refusesDowngrade(machine: Machine, deb: string): Promise<void> {
  const format = '/var/lib/swarm/format';
  await machine.run('sh', '-c', `cp ${format} /root/ && echo 1000 >>${format}`);
  await assert.rejects(machine.run('dpkg', '-i', inMachine(deb)), /a newer release wrote it/);
  await machine.run('cp', '/root/format', format);
  await machine.run('systemctl', 'is-active', 'swarmd');
}

async function leavesNothing(machine: Machine): Promise<void> {
  await machine.run('apt-get', 'remove', '-y', 'swarm-ts');
  const kernel = [
    ['ls', '/run/netns'],
    ['nft', 'list', 'tables'],
    ['sh', '-c', 'ip -o link show type bridge; ip -o link show type veth | grep -v eth0 || true'],
    ['sh', '-c', 'grep swarm /proc/mounts || true'],
    ['find', '/sys/fs/cgroup', '-name', 'swarm'],
    // What is in brackets does not find the command itself.
    ['sh', '-c', 'grep -ls "/run/[s]warm" /proc/[0-9]*/cmdline || true'],
  ];
  for (const question of kernel)
    assert.equal(await machine.run(...question), '', question.join(' '));
  await machine.run('test', '-e', '/var/lib/swarm/engine.db');
  await machine.run('apt-get', 'purge', '-y', 'swarm-ts');
  const places = `/etc/swarm /run/swarm /var/lib/swarm /usr/lib/swarm-ts ${NEEDRESTART_FILE}`;
  const left = await machine.run(
    'sh',
    '-c',
    `ls -d ${places} 2>/dev/null; getent group swarm || true`,
  );
  assert.equal(left, '');
}
