import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, before, describe, test } from 'node:test';
import { LinuxKernel } from '../../../../netdriver/kernel/linux-kernel.ts';
import { Namespaces } from '../../../../netdriver/kernel/namespaces.ts';
import { AddressChanges } from '../../../../netdriver/kernel/netlink/address-changes.ts';
import { joined, rule } from '../../../../netdriver/kernel/nftables/rule-text.ts';
import { HOST } from '../../../../netdriver/kernel/types.ts';
import { noRoot } from '../support/hosts.ts';

describe('changes of nftables', { skip: noRoot }, () => {
  const directory = mkdtempSync(`${tmpdir()}/changes-`);
  const kernel = new LinuxKernel({ directory });
  const others = (...command: string[]) =>
    execFileSync('nsenter', [`--net=${kernel.netnsPath('n')}`, 'nft', ...command]);

  before(() => kernel.createNetns('n'));
  after(() => {
    kernel.removeNetns('n');
    rmSync(directory, { recursive: true });
  });

  test('are told when others make them, and not when we do', async () => {
    assert.deepEqual(kernel.firewallChanges(['n']), []);
    await kernel.nft('n', rule`add table ip swarm`);
    await kernel.nft('n', rule`add chain ip swarm c`);
    assert.deepEqual(kernel.firewallChanges(['n']), []);
    others('flush', 'ruleset');
    await kernel.nft('n', rule`add table ip swarm`);
    assert.deepEqual(kernel.firewallChanges(['n']), ['n']);
    assert.deepEqual(kernel.firewallChanges(['n']), []);
  });

  test('are told when others make them at the same time', async () => {
    const own = kernel.nft('n', rule`add chain ip swarm d`);
    others('add', 'table', 'ip', 'theirs');
    await own;
    assert.deepEqual(kernel.firewallChanges(['n']), ['n']);
    assert.deepEqual(kernel.firewallChanges(['n']), []);
  });

  test('are explained by nft, also after more netlink errors than a socket holds', async () => {
    const lines = Array.from({ length: 1_000 }, () => rule`add rule ip none none accept`);
    await assert.rejects(kernel.nft('n', joined(lines, '\n')), /No such file/);
    const chains = Array.from({ length: 1_000 }, (_, i) => rule`add chain ip late c${i}`);
    await kernel.nft('n', joined([rule`add table ip late`, ...chains], '\n'));
    assert.deepEqual(kernel.firewallChanges(['n']), ['n']);
  });

  test('that failed leave a doubt', async () => {
    await assert.rejects(kernel.nft('n', rule`add rule ip none none accept`));
    assert.deepEqual(kernel.firewallChanges(['n']), ['n']);
  });
});

describe('changes of the host’s iptables', { skip: noRoot }, () => {
  const directory = mkdtempSync(`${tmpdir()}/changes-`);
  const outer = new LinuxKernel({ directory });
  const iptables = (...command: string[]) =>
    execFileSync('nsenter', [`--net=${outer.netnsPath('host')}`, 'iptables-legacy', ...command]);

  before(() => outer.createNetns('host'));
  after(() => {
    outer.removeNetns('host');
    rmSync(directory, { recursive: true });
  });

  test('are told when others undo what we just did', async () => {
    const kernel = new LinuxKernel({ directory, host: outer.netnsPath('host') });
    iptables('-P', 'FORWARD', 'DROP');
    assert.deepEqual(kernel.firewallChanges([HOST]), [HOST]);
    assert.equal((await kernel.acceptForwarding(HOST, ['br'], true)).length, 2);
    iptables('-F', 'FORWARD');
    assert.deepEqual(kernel.firewallChanges([HOST]), [HOST]);
    assert.deepEqual(kernel.firewallChanges([HOST]), []);
  });
});

test('peer entries count as changed when their watch starts', { skip: noRoot }, async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/changes-`);
  const kernel = new LinuxKernel({ directory });
  await kernel.createNetns('n');
  t.after(() => {
    kernel.removeNetns('n');
    rmSync(directory, { recursive: true });
  });
  assert.deepEqual(kernel.peerChanges(['n', 'absent']), ['n']);
  assert.deepEqual(kernel.peerChanges(['n', 'absent']), []);
});

test('a link-local address is a change only when it is removed', { skip: noRoot }, async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/changes-`);
  const kernel = new LinuxKernel({ directory });
  await kernel.createNetns('n');
  t.after(() => {
    kernel.removeNetns('n');
    rmSync(directory, { recursive: true });
  });
  const changesAfter = (verb: string, address: string) => {
    const command = ['ip', 'address', verb, address, 'dev', 'lo'];
    execFileSync('nsenter', [`--net=${kernel.netnsPath('n')}`, ...command]);
    return kernel.deviceChanges(['n']);
  };
  kernel.deviceChanges(['n']);
  assert.deepEqual(changesAfter('add', 'fe80::5/64'), []);
  assert.deepEqual(changesAfter('del', 'fe80::5/64'), ['n']);
  assert.deepEqual(changesAfter('add', 'fd00::5/64'), ['n']);
});

test('address changes are reported once, and routes are ignored', { skip: noRoot }, async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/changes-`);
  const kernel = new LinuxKernel({ directory });
  const namespaces = new Namespaces({ directory });
  const changes = new AddressChanges();
  await kernel.createNetns('n');
  t.after(() => {
    changes.close();
    kernel.removeNetns('n');
    rmSync(directory, { recursive: true });
  });
  const take = () => namespaces.inside('n', () => changes.take());
  const takeAfter = (line: string) => {
    execFileSync('nsenter', [`--net=${kernel.netnsPath('n')}`, 'ip', ...line.split(' ')]);
    return [take(), take()];
  };
  assert.deepEqual([take(), take()], [true, false]);
  assert.deepEqual(takeAfter('address add 10.1.0.5/24 dev lo'), [true, false]);
  assert.deepEqual(takeAfter('route add blackhole 10.2.0.0/24'), [false, false]);
  assert.deepEqual(takeAfter('address del 10.1.0.5/24 dev lo'), [true, false]);
});
