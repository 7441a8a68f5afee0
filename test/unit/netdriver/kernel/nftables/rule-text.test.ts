import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { BalancerPlan } from '../../../../../netdriver/balancer/types.ts';
import {
  address,
  device,
  port,
  protocol,
  rule,
  subnet,
  word,
  words,
} from '../../../../../netdriver/kernel/nftables/rule-text.ts';
import { renderChanges } from '../../../../../netdriver/kernel/nftables/ruleset.ts';
import { isKernelError, type L4Protocol } from '../../../../../netdriver/kernel/types.ts';
import type { LocalEndpoint } from '../../../../../netdriver/overlay/plan.ts';
import { portSecurityRules } from '../../../../../netdriver/overlay/port-security-rules.ts';
import { sandboxRuleset } from '../../../../../netdriver/sandbox/rules/sandbox-rules.ts';
import { overlayNetwork } from '../../support/builders.ts';
import { balancerRuleset, wholeHostRuleset } from '../../support/full-plan.ts';

const refused = (error: unknown) => isKernelError(error, 'EINVAL');

/** What would say more than one thing to nft, or something else than it seems. */
const MORE = ['', 'a b', 'a;b', 'a\nb', 'a"b', 'a{b', 'a}b', 'a,b', 'a#b', 'a*', 'a\\b', 'a$b'];

describe('text for nft', () => {
  test('data is what it is called, or refused', () => {
    assert.equal(address('10.0.0.1'), '10.0.0.1');
    assert.equal(subnet('10.0.0.0/8'), '10.0.0.0/8');
    assert.equal(port(80), '80');
    assert.equal(protocol('sctp'), 'sctp');
    assert.equal(device('br-0a.5'), '"br-0a.5"');
    assert.equal(word('vip-10.0.0.1'), 'vip-10.0.0.1');
    assert.equal(words('tcp . 80'), 'tcp . 80');
    for (const text of [...MORE, '10.0.0.256', '10.0.0.01', '::1', '10.0.0.1/8/9', '10.0.0.1/33']) {
      assert.throws(() => address(text), refused, text);
      assert.throws(() => subnet(text), refused, text);
      assert.throws(() => protocol(text as L4Protocol), refused, text);
    }
    for (const text of [...MORE, '/', '..', 'a/b', 'abcdefghijklmnop']) {
      assert.throws(() => device(text), refused, text);
    }
    for (const text of MORE) assert.throws(() => word(text), refused, text);
    const separate = MORE.filter((text) => !['a b', 'a"b'].includes(text));
    for (const text of separate) assert.throws(() => words(text), refused, text);
    for (const value of [-1, 65_536, 1.5, Number.NaN, '80' as unknown as number]) {
      assert.throws(() => port(value), refused, String(value));
    }
  });

  test('no planner puts a value into a ruleset that is not what it should be', () => {
    const backends = [{ ip: '10.0.0.9', weight: 1 }];
    const plan = (init: Partial<BalancerPlan>): BalancerPlan => ({
      ...{ address: '10.0.0.2', scheduler: 'rr', mtu: 1450, services: [], ports: [] },
      ...init,
    });
    const ofService = (vip: string, ip: string) =>
      plan({ services: [{ vip, backends: [{ ip, weight: 1 }] }] });
    const ofPort = (name: string) =>
      plan({ ports: [{ protocol: name as L4Protocol, port: 80, snat: true, backends }] });
    const bridge = { device: 'br0', subnet: '10.0.0.0/24', internal: false, masquerade: true };
    const entry = { protocol: 'tcp', hostPort: 80, targetPort: 80 } as const;
    const ofEntry = (hostIp: string, targetIp: string) =>
      wholeHostRuleset({ bridges: [], ports: [{ ...entry, hostIp, targetIp }] });
    const own = { ip: '10.0.0.2', subnet: '10.0.0.0/24', outside: '172.18.0.3' };
    const ingress = { ifname: 'eth0', ...own, ports: [] };
    const ofContainer = (init: Partial<LocalEndpoint>) => {
      const [id, netns, ifname, grant] = ['e1', 'c1', 'eth0', ''];
      const rest = { id, netns, ifname, grant, speaksForOthers: false };
      const one = { ...rest, address: '10.0.1.5/24', mac: '02:42:0a:00:01:05', ...init };
      return portSecurityRules(overlayNetwork('back'), [], new Map([['veth0', one]]));
    };
    const planners: Record<string, (text: string) => unknown> = {
      'address of a balancer': (text) => balancerRuleset(plan({ address: text })),
      'address of a service': (text) => balancerRuleset(ofService(text, '10.0.0.9')),
      'address of a task': (text) => balancerRuleset(ofService('10.0.0.3', text)),
      'protocol of a port': (text) => balancerRuleset(ofPort(text)),
      'device of a bridge': (text) =>
        wholeHostRuleset({ bridges: [{ ...bridge, device: text }], ports: [] }),
      'subnet of a bridge': (text) =>
        wholeHostRuleset({ bridges: [{ ...bridge, subnet: text }], ports: [] }),
      'address of the host': (text) => ofEntry(text, '10.0.0.2'),
      'address of a container': (text) => ofEntry('', text),
      'hardware address of a container': (text) => ofContainer({ mac: text }),
      'address of a container on an overlay': (text) => ofContainer({ address: `${text}/24` }),
      'device in a container': (text) => sandboxRuleset({ ingress: { ...ingress, ifname: text } }),
      'address on the ingress network': (text) =>
        sandboxRuleset({ ingress: { ...ingress, ip: text } }),
      'subnet of the ingress network': (text) =>
        sandboxRuleset({ ingress: { ...ingress, subnet: text } }),
      'address of the way outside': (text) =>
        sandboxRuleset({ ingress: { ...ingress, outside: text } }),
    };
    for (const [what, plans] of Object.entries(planners)) {
      for (const text of MORE.filter(Boolean)) assert.throws(() => plans(text), refused, what);
    }
  });

  test('names and elements are checked once more where they become text', () => {
    const table = { family: 'ip', table: 'swarm', maps: {}, chains: {} } as const;
    for (const text of MORE) {
      const chains = { [text]: { rules: [] } };
      assert.throws(() => renderChanges([], [{ ...table, chains }]), refused, text);
    }
    const elements = { '10.0.0.1 }': rule`` };
    const maps = { m: { type: rule`ipv4_addr`, elements } };
    assert.throws(() => renderChanges([], [{ ...table, maps }]), refused);
  });
});
