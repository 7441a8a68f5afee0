import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, before, beforeEach, describe, test } from 'node:test';
import { LinuxKernel } from '../../../../../netdriver/kernel/linux-kernel.ts';
import { rule } from '../../../../../netdriver/kernel/nftables/rule-text.ts';
import { type Ruleset, renderChanges } from '../../../../../netdriver/kernel/nftables/ruleset.ts';
import { driftOf } from '../../../../../netdriver/kernel/nftables/table-state.ts';
import { TableWriter } from '../../../../../netdriver/kernel/nftables/table-writer.ts';
import { sandboxRuleset } from '../../../../../netdriver/sandbox/rules/sandbox-rules.ts';
import { GossipPort } from '../../../../../proto/gen/swarm/gossip.ts';
import { balancerRuleset, wholeHostRuleset } from '../../support/full-plan.ts';
import { noRoot } from '../../support/hosts.ts';

const OWN = 'ip swarm';
const bridge = { device: 'swarm0', subnet: '172.17.0.0/16', internal: false, masquerade: true };
const published = { protocol: 'tcp', hostIp: '', targetIp: '172.17.0.2', targetPort: 80 } as const;

function host(...ports: number[]): Ruleset {
  return wholeHostRuleset({
    bridges: [bridge],
    ports: ports.map((hostPort) => ({ ...published, hostPort })),
  });
}

function balancer(...tasks: string[]): Ruleset {
  const backends = tasks.map((ip) => ({ ip, weight: 1 }));
  return balancerRuleset({
    address: '10.0.1.9',
    scheduler: 'rr',
    mtu: 1450,
    services: [{ vip: '10.0.1.2', backends }],
    ports: [{ protocol: 'tcp', port: 80, snat: true, backends }],
  });
}

const ports = [GossipPort.fromPartial({ protocol: 0, publishedPort: 80, targetPort: 8080 })];
const container = sandboxRuleset({
  resolver: { udpPort: 4000, tcpPort: 4001 },
  ingress: {
    ifname: 'eth0',
    ip: '10.0.0.5',
    subnet: '10.0.0.0/24',
    outside: '172.18.0.2',
    ports,
  },
});

describe('nftables of a namespace', { skip: noRoot }, () => {
  const directory = mkdtempSync(`${tmpdir()}/nft-`);
  const kernel = new LinuxKernel({ directory });
  const nft = (...args: string[]) =>
    execFileSync('nsenter', [`--net=${kernel.netnsPath('n')}`, 'nft', ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });

  before(() => kernel.createNetns('n'));
  beforeEach(() => {
    nft('flush', 'ruleset');
  });
  after(() => {
    kernel.removeNetns('n');
    rmSync(directory, { recursive: true });
  });

  test('what every planner wants reads back as it was written, also after changes', async () => {
    const steps = [host(80), host(80, 81), host(), container, balancer('10.0.1.3'), balancer()];
    for (const [index, ruleset] of steps.entries()) {
      await kernel.nft('n', renderChanges([], [ruleset]));
      assert.equal(driftOf(ruleset, await kernel.nftTable('n', OWN)), undefined);
      const next = steps[index + 1];
      if (!next) continue;
      await kernel.nft('n', renderChanges([ruleset], [next]));
      assert.equal(driftOf(next, await kernel.nftTable('n', OWN)), undefined);
    }
  });

  test('nft takes a diff of two tables', async () => {
    const ipv6 = (...ports: number[]) =>
      wholeHostRuleset(
        {
          bridges: [],
          ports: ports.map((hostPort) => ({ ...published, hostPort, targetIp: 'fd00::2' })),
        },
        'ip6',
      );
    const steps = [
      [balancer('10.0.1.3'), ipv6(80)],
      [balancer('10.0.1.3', '10.0.1.4'), ipv6(81)],
      [balancer(), ipv6()],
    ];
    for (const [index, next] of steps.entries()) {
      writeFileSync(`${directory}/script`, renderChanges(steps[index - 1] ?? [], next));
      nft('-f', `${directory}/script`);
      for (const ruleset of next) {
        assert.equal(
          driftOf(ruleset, await kernel.nftTable('n', `${ruleset.family} swarm`)),
          undefined,
        );
      }
    }
  });

  test('whatever others do to a table of ours is noticed and repaired', async () => {
    const writer = new TableWriter({ kernel }, { netns: 'n' });
    await writer.set(host(80, 81));
    assert.equal(await writer.repair(), undefined);
    const rules = nft('list', 'ruleset');
    const changes = [
      'flush ruleset',
      'delete table ip swarm',
      'flush chain ip swarm prerouting',
      'insert rule ip swarm forward drop',
      'delete element ip swarm published { tcp . 80 }',
      'chain ip swarm forward { policy drop; }',
      'add table ip swarm { flags dormant; }',
    ];
    for (const change of changes) {
      nft(change);
      assert.match((await writer.repair()) ?? 'nothing', /table ip swarm/, change);
      assert.equal(nft('list', 'ruleset'), rules, change);
      assert.equal(await writer.repair(), undefined);
    }
  });

  test('a table goes without nft, and nobody misses it when it is gone', async () => {
    nft('add table ip swarm; add table ip other');
    await kernel.removeNftTable('n', OWN);
    await kernel.removeNftTable('n', OWN);
    assert.deepEqual(kernel.nftTables('n'), ['ip other']);
    assert.equal(await kernel.nftTable('n', OWN), undefined);
  });

  test('nft reads no table but ours', () => {
    nft('add table ip foreign; add set ip foreign s { type ifname; }');
    // What goes over the socket, in hexadecimal and in letters.
    const readsForeign = (script: string) => {
      writeFileSync(`${directory}/script`, script);
      return nft('--debug=mnl', '-f', `${directory}/script`).includes('f o r e');
    };
    const script = renderChanges([], [host(80)]);
    assert.equal(readsForeign(script.replace(/\nlist .*\n$/, '\n')), true, 'it would');
    assert.equal(readsForeign(script), false);
    assert.equal(readsForeign(renderChanges([host(80)], [host(81)])), false);
    const both = [host(80), wholeHostRuleset({ bridges: [], ports: [] }, 'ip6')];
    assert.equal(readsForeign(renderChanges([], both)), false);
  });

  test('when nft crashes, the message says what to do', async () => {
    writeFileSync(`${directory}/nft`, '#!/bin/sh\nkill -SEGV $$\n');
    chmodSync(`${directory}/nft`, 0o755);
    const { PATH } = process.env;
    process.env['PATH'] = `${directory}:${PATH}`;
    try {
      const said = /killed by SIGSEGV.* table in namespace n .*Install a newer nftables package/;
      await assert.rejects(kernel.nft('n', rule`add table inet swarm`), said);
    } finally {
      process.env['PATH'] = PATH;
    }
  });
});
