import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, before, beforeEach, describe, type TestContext, test } from 'node:test';
import { macOf } from '../../../../../netdriver/base/ipv4.ts';
import { LinuxKernel } from '../../../../../netdriver/kernel/linux-kernel.ts';
import { type RuleText, rule } from '../../../../../netdriver/kernel/nftables/rule-text.ts';
import { type Ruleset, renderChanges } from '../../../../../netdriver/kernel/nftables/ruleset.ts';
import { ProgramRunner } from '../../../../../netdriver/kernel/process/programs.ts';
import { portSecurityRules } from '../../../../../netdriver/overlay/port-security-rules.ts';
import { sandboxRuleset } from '../../../../../netdriver/sandbox/rules/sandbox-rules.ts';
import { overlayNetwork } from '../../support/builders.ts';
import { balancerRuleset, wholeHostRuleset } from '../../support/full-plan.ts';
import { noRoot } from '../../support/hosts.ts';

function balancer(...tasks: string[]): Ruleset {
  const services = [{ vip: '10.0.1.2', backends: tasks.map((ip) => ({ ip, weight: 1 })) }];
  return balancerRuleset({ address: '10.0.1.9', scheduler: 'rr', mtu: 1450, services, ports: [] });
}

/** A VIP and ports of each kind, with IPVS rules. */
function mesh(family: 'ip' | 'ip6', ...hosts: number[]): Ruleset {
  const ipOf = (host: number) => (family === 'ip' ? `10.0.1.${host}` : `fd00::1:${host}`);
  const backends = hosts.map((host) => ({ ip: ipOf(host), weight: 1 }));
  const plan = {
    ...({ address: ipOf(9), scheduler: 'rr', mtu: 1450 } as const),
    services: [{ vip: ipOf(2), backends }],
    ports: [
      { protocol: 'tcp', port: 80, snat: true, backends },
      { protocol: 'udp', port: 90, last: 100, snat: false, backends },
      { protocol: 'tcp', port: 1000, last: 2000, snat: false, backends },
      { protocol: 'sctp', port: 65_535, snat: false, backends },
    ] as const,
  };
  const both =
    family === 'ip'
      ? plan
      : {
          ...plan,
          address: '10.0.1.9',
          services: [],
          ipv6: plan,
          ports: [{ ...plan.ports[0], backends: [] }],
        };
  return balancerRuleset(both, { byIpvs: true, family });
}

function host(...numbers: number[]): Ruleset {
  const target = { protocol: 'udp', targetIp: '172.18.0.2', targetPort: 53 } as const;
  const ports = numbers.flatMap((hostPort) =>
    ['', '192.0.2.1'].map((hostIp) => ({ ...target, hostIp, hostPort })),
  );
  return wholeHostRuleset({ bridges: [], ports });
}

function portSecurity(...hosts: number[]): Ruleset {
  const ports = new Map(
    hosts.map((host) => {
      const ip = `10.0.1.${host}`;
      const endpoint = { id: ip, address: `${ip}/24`, mac: macOf(ip), grant: '', netns: 'c' };
      return [`veth${host}`, { ...endpoint, ifname: 'eth0', speaksForOthers: false }];
    }),
  );
  return portSecurityRules(overlayNetwork('back'), ports.values(), ports);
}

describe('scripts that are encoded without nft', { skip: noRoot }, () => {
  const directory = mkdtempSync(`${tmpdir()}/nft-`);
  const kernel = new LinuxKernel({ directory });
  const NAMESPACES = ['encoded', 'compiled'];
  const nft = (netns: string, args: string[], input = '') =>
    execFileSync('nsenter', [`--net=${kernel.netnsPath(netns)}`, 'nft', ...args], {
      encoding: 'utf8',
      input,
    });

  before(() => Promise.all(NAMESPACES.map((netns) => kernel.createNetns(netns))));
  beforeEach(() => {
    for (const netns of NAMESPACES) nft(netns, ['flush', 'ruleset']);
  });
  after(() => {
    for (const netns of NAMESPACES) kernel.removeNetns(netns);
    rmSync(directory, { recursive: true });
  });

  /** Applies `script` both ways and compares the rulesets. Resolves with whether the daemon ran nft. */
  async function apply(t: TestContext, script: RuleText): Promise<boolean> {
    const run = t.mock.method(ProgramRunner.prototype, 'run');
    await kernel.nft('encoded', script);
    const ranNft = run.mock.callCount() > 0;
    run.mock.restore();
    nft('compiled', ['-f', '-'], script);
    const [encoded, compiled] = NAMESPACES.map((netns) => nft(netns, ['list', 'ruleset']));
    assert.equal(encoded, compiled);
    return ranNft;
  }

  test("a container's resolver", async (t) => {
    const ruleset = sandboxRuleset({ resolver: { udpPort: 40_000, tcpPort: 1025 } });
    assert.equal(await apply(t, renderChanges([], [ruleset], { fresh: true })), false);
  });

  const [a, b, c] = ['10.0.1.3', '10.0.1.4', '10.0.1.200'];
  for (const [what, steps] of Object.entries({
    'backends of a VIP': [balancer(a), balancer(a, b, c), balancer(c), balancer(), balancer(b)],
    'backends of published ports': [[3], [3, 4], [], [5]].map((hosts) => mesh('ip', ...hosts)),
    'IPv6 backends': [[3], [3, 4], [], [5]].map((hosts) => mesh('ip6', ...hosts)),
    'ports of the host': [host(), host(80, 443), host(443), host()],
    'ports of an overlay': [portSecurity(), portSecurity(3, 200), portSecurity(4), portSecurity()],
  })) {
    test(`${what} are added and removed`, async (t) => {
      for (const [index, ruleset] of steps.entries()) {
        const old = steps.slice(0, index).slice(-1);
        assert.equal(await apply(t, renderChanges(old, [ruleset])), index === 0);
      }
    });
  }

  test('nft creates a set that does not exist yet', async (t) => {
    const script = rule`add table bridge t\nadd set bridge t s { type ether_addr; }\n`;
    assert.equal(await apply(t, script), true);
  });

  test('a transaction that the kernel rejects changes nothing, and nft explains it', async () => {
    const script = rule`add table ip t\nadd chain ip t c\nflush chain ip t absent\n`;
    await assert.rejects(kernel.nft('encoded', script), /No such file.*absent/s);
    assert.deepEqual(kernel.nftTables('encoded'), []);
  });
});
