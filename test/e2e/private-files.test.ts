import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { image, Lab, lines, noLab, QUICK } from './lab.ts';

const PID_FILE = '/run/swarm/swarmd.pid';

describe('what the daemon keeps is for root alone', { skip: noLab }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.up({ workers: 0 });
  });
  after(() => lab.down());

  /** What the kernel opens to somebody else on the machine, a member of `group`. */
  async function openTo(group: number, ...folders: string[]): Promise<string[]> {
    const somebody = `setpriv --reuid=65534 --regid=${group} --clear-groups`;
    // Root names the files: a folder that cannot be listed can still have some that can be opened.
    const named = `find ${folders.join(' ')} -mindepth 1 -not -type l -print0`;
    const open = `${somebody} find -files0-from - -maxdepth 0 '(' -readable -o -writable ')'`;
    return lines((await lab.tryExec('manager', 'sh', '-c', `${named} | ${open}`)).stdout);
  }

  async function use(): Promise<void> {
    const ctl = (...args: string[]) => lab.swarmctl('manager', ...args);
    await ctl('secret', 'create', 'canary', '/etc/hostname').catch(() => undefined);
    await ctl('config', 'create', 'canary', '/etc/hostname').catch(() => undefined);
    await ctl('run', '-d', '-e', 'CANARY=1', '-v', 'data:/data', image('whoami'));
    const files = ['--secret', 'canary', '--config', 'canary', '-e', 'CANARY=1'];
    await ctl('service', 'create', ...QUICK, ...files, image('whoami'));
  }

  async function nothingIsOpen(): Promise<void> {
    assert.deepEqual(await openTo(65534, '/var/lib/swarm', '/run/swarm'), []);
    // Root's group may use the sockets.
    assert.deepEqual(await openTo(0, '/var/lib/swarm'), []);
  }

  test('after some use, and with directories that were world-readable', async () => {
    assert.equal(await lab.exec('manager', 'stat', '-c', '%a', '/var/lib/swarm'), '710');
    await use();
    await nothingIsOpen();
    // Through its mounts, a container's user reaches all the same what is theirs.
    const other = ['run', '--rm', '-u', '1000:1000', '-v', 'data:/data', image('busybox')];
    await lab.swarmctl(
      'manager',
      ...other,
      'cat',
      '/etc/hosts',
      '/etc/resolv.conf',
      '/etc/hostname',
    );
    await lab.swarmctl('manager', ...other, 'ls', '/data');
    // Seen by root, so that an empty list means something.
    const all = lines(await lab.exec('manager', 'find', '/var/lib/swarm', '/run/swarm'));
    for (const part of [
      'engine.db/',
      'swarm/tasks/',
      'swarm/certificates/',
      '/_data',
      '/secrets/',
    ]) {
      assert.ok(
        all.some((path) => path.includes(part)),
        part,
      );
    }
    await lab.exec(
      'manager',
      'sh',
      '-c',
      'chmod 755 /var/lib/swarm /var/lib/swarm/* /run/swarm/io',
    );
    const own = process.umask(0);
    await lab.verb('restart', 'manager').finally(() => process.umask(own));
    await nothingIsOpen();
    const status = ['grep', 'Umask', `/proc/${await lab.exec('manager', 'cat', PID_FILE)}/status`];
    assert.match(await lab.exec('manager', ...status), /0022/);
    assert.equal(await lab.exec('manager', 'stat', '-c', '%a', '/var/lib/swarm/engine.db'), '700');
  });
});
