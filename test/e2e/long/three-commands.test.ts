// @covers swarmctl/cluster/provision swarmctl/cluster/release swarmctl/cli packaging

import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { converges, lines, noLab } from '../lab.ts';
import { assertOutput, commandsOf, stepsOf } from '../manual-commands.ts';
import { type BareHosts, bareHosts, trustedImage } from '../package/bare-hosts.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { quickRelease } from '../package/quick-release.ts';

const PAGE = 'docs/getting-started.md';
/** More than sshd's default MaxSessions. */
const STREAMS = 12;

describe('from a laptop and three bare hosts', { skip: noLab }, () => {
  const [install = '', create = '', deploy = ''] = commandsOf(PAGE, 'cluster create');
  const steps = stepsOf(PAGE);
  let hosts: BareHosts;
  let laptop: Laptop;
  let vm1: Machine;
  const nodeCount = async () => lines(await laptop.run('swarmctl', 'node', 'ls', '-q')).length;

  /** Runs the first remaining step of the page that has this command. */
  async function follow(command: string): Promise<string> {
    const step = steps.find((each) => each.command === command);
    assert.ok(step, command);
    steps.splice(steps.indexOf(step), 1);
    const output = await laptop.run('bash', '-c', `exec 2>&1; ${command}`);
    assertOutput(step, output);
    return output;
  }

  before(async () => {
    hosts = await bareHosts(3);
    laptop = hosts.laptop;
    vm1 = hosts.machines[0] as Machine;
    laptop.cwd = join(laptop.home, 'hello');
    cpSync('docs/hello', laptop.cwd, { recursive: true });
    const dockerfile = readFileSync('docs/hello/Dockerfile', 'utf8');
    laptop.write('hello/Dockerfile', dockerfile.replace('busybox', trustedImage('busybox')));
  });
  after(() => hosts?.lab.down());

  test('three commands build a project that answers over HTTPS', async (t) => {
    const inRelease = (word: string) =>
      word.endsWith('.tgz') ? join(quickRelease(), basename(word)) : word;
    const { code, stderr } = await laptop.tryRun(...install.split(' ').map(inRelease));
    assert.deepEqual([code, stderr], [0, '']);
    t.diagnostic(await follow(create));
    t.diagnostic(await follow(deploy));

    // No retry: the deploy's exit status promises that the route answers.
    laptop.write('ca.pem', await laptop.run('swarmctl', 'cert', 'root'));
    for (const machine of hosts.machines) {
      const curl = ['curl', '-fsS', '--connect-to', `::${machine.name}:`];
      const get = (path: string) =>
        laptop.run(...curl, '--cacert', '../ca.pem', `https://hello.test${path}`);
      assert.equal(await get('/'), 'Hello, version 1');
      assert.match(await get('/built.txt'), /UTC/);
      await assert.rejects(laptop.run(...curl, 'https://hello.test/'), /SSL certificate problem/);
      assert.equal(await machine.run('systemctl', '--failed', '--no-legend'), '');
    }
    assert.match(await laptop.run('swarmctl', 'cluster', 'upgrade'), /nothing to do/);
  });

  test('commands share one SSH login, and replace one that was killed', async () => {
    const logins = async () => {
      await vm1.run('journalctl', '--sync');
      return lines(await vm1.run('journalctl', '-qt', 'sshd', '--grep', 'Accepted')).length;
    };
    await nodeCount();
    const before = await logins();
    for (let i = 0; i < 3; i++) assert.equal(await nodeCount(), 3);
    assert.equal(await logins(), before);

    const check =
      'for socket in "$XDG_RUNTIME_DIR"/swarmctl-ssh-*/*; do ssh -S "$socket" -O check any; done';
    const { stderr } = await laptop.tryRun('sh', '-c', check);
    for (const pid of stderr.match(/(?<=pid=)\d+/g) ?? []) process.kill(Number(pid), 'SIGKILL');
    assert.equal(await nodeCount(), 3);
    assert.ok((await logins()) > before);
  });

  test('many streams work at once, and leave no process when interrupted', async (t) => {
    await laptop.run(
      'swarmctl',
      'run',
      '-d',
      '--name',
      'talker',
      trustedImage('busybox'),
      'sh',
      '-c',
      'echo ready; sleep 3600',
    );
    // The brackets keep grep from finding itself.
    const find = 'grep -las "[d]ial-stdio" /proc/[0-9]*/cmdline || true';
    const streams = Array.from({ length: STREAMS }, () => {
      const stream = {
        child: laptop.spawn(['swarmctl', 'logs', '--follow', 'talker']),
        output: '',
      };
      for (const pipe of [stream.child.stdout, stream.child.stderr]) {
        pipe?.on('data', (data) => {
          stream.output += data;
        });
      }
      t.after(() => stream.child.kill());
      return stream;
    });
    await converges(async () => assert.ok(streams.every(({ output }) => output)));
    for (const { output } of streams) assert.equal(output, 'ready\n');
    assert.ok(lines(await vm1.run('sh', '-c', find)).length >= STREAMS);
    for (const { child } of streams) child.kill('SIGINT');
    await converges(async () => assert.equal(await vm1.run('sh', '-c', find), ''));
  });

  test("the remote user's own context does not redirect commands", async () => {
    const remote = ['ssh', 'root@vm1', 'swarmctl', 'context'];
    await laptop.run(...remote, 'create', 'self', '--docker', 'host=ssh://root@vm1');
    await laptop.run(...remote, 'use', 'self');
    assert.equal(await nodeCount(), 3);
  });

  test('the rest of the tutorial works as printed', async () => {
    for (const { command } of [...steps]) await follow(command);
  });
});
