import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  firewallWarnings,
  type HostFacts,
  requiredTraffic,
} from '../../../../netdriver/drift/firewall-warnings.ts';

const bridge = (device: string, internal = false) => ({
  device,
  subnet: '172.18.0.0/16',
  internal,
  masquerade: true,
});
const link = (name: string, index: number) => ({
  ...{ name, index, kind: '', mac: '', mtu: 1500, up: true, operUp: true },
  ...{ master: 0, isolated: false, badSettings: [] },
  vni: undefined,
});
const facts: HostFacts = {
  bridges: [bridge('swarm0'), bridge('br-1'), bridge('br-inner', true)],
  links: ['lo', 'eth0', 'swarm0', 'br-1', 'br-inner'].map((name, i) => link(name, i + 1)),
  routes: [{ to: '0.0.0.0/0', via: '192.0.2.1', dev: 'eth0', table: 254 }],
  ipv6: { routes: [{ to: '::/0', via: 'fd00::1', dev: 'br-1', table: 254 }] },
  swarm: { gossip: 7946, dataPath: 4789 },
};

test('containers send and receive through the way out, nodes reach two ports', () => {
  const needs = requiredTraffic(facts).map(({ hook, key, value }) => `${hook} ${key} ${value}`);
  assert.deepEqual(needs, [
    ...['forward iifname "swarm0"', 'forward oifname "swarm0"'],
    ...['forward iifname "br-1"', 'forward oifname "br-1"'],
    ...['input tcp dport 7946', 'input udp dport 4789'],
  ]);
  const ports = { gossip: 7946, dataPath: 4789, esp: 4790, wireguard: 4792 };
  const encrypted = { ...facts, swarm: ports };
  const more = requiredTraffic(encrypted).slice(needs.length);
  assert.deepEqual(
    more.map(({ key, value }) => `${key} ${value}`),
    ['udp dport 4792', 'udp dport 4790', 'meta l4proto esp'],
  );
  const { packet } = requiredTraffic(facts)[1] ?? {};
  assert.equal(packet?.destination, '172.18.0.2');
  assert.deepEqual(packet?.input, { name: 'eth0', index: 2 });
  const { swarm, ...alone } = facts;
  assert.ok(
    swarm && requiredTraffic({ ...alone, routes: [] }).every(({ hook }) => hook === 'forward'),
  );
});

test('nodes that reach each other by IPv6 come by the way of that family', () => {
  const needs = requiredTraffic({
    ...facts,
    swarm: { gossip: 7946, dataPath: 4789, isIpv6: true },
  });
  const packets = needs.filter(({ what }) => what === 'nodes').map(({ packet }) => packet);
  assert.deepEqual(
    packets.map(({ isIpv6, input }) => [isIpv6, input?.name]),
    [
      [true, 'br-1'],
      [true, 'br-1'],
    ],
  );
});

test('containers need IPv6 too, where the host is on such a network', () => {
  const bridges = [{ ...bridge('swarm0'), ipv6: 'fd00:1::/64' }];
  const needsWith = (...devices: string[]) => {
    const routes = devices.map((dev) => ({ to: 'fd00::/64', via: undefined, dev, table: 254 }));
    return requiredTraffic({ ...facts, bridges, ipv6: { routes } });
  };
  assert.ok(needsWith('lo', 'swarm0').every(({ packet }) => !packet.isIpv6));
  const needs = needsWith('swarm0', 'eth0').filter(({ what }) => what === 'containers');
  const sent = needs.find(({ packet }) => packet.isIpv6)?.packet;
  assert.deepEqual([sent?.source, sent?.output?.name], ['fd00:1::2', 'eth0']);
  const [warning] = firewallWarnings(
    needs,
    needs.map(() => ['inet filter forward']),
  );
  assert.match(warning ?? '', /iifname '\{ "swarm0" \}' accept/);
});

test('a chain has one warning with all its rules', () => {
  const needs = requiredTraffic(facts);
  assert.deepEqual(firewallWarnings(needs, []), []);
  const closed = firewallWarnings(
    needs,
    needs.map(({ hook }) => [`inet filter ${hook}`]),
  );
  const commands = closed.map((warning) =>
    warning.replace(/^.*To allow it, run: /, '').split('; '),
  );
  assert.deepEqual(commands, [
    [
      `nft insert rule inet filter forward iifname '{ "swarm0", "br-1" }' accept`,
      `nft insert rule inet filter forward oifname '{ "swarm0", "br-1" }' accept`,
    ],
    [
      "nft insert rule inet filter input tcp dport '{ 7946 }' accept",
      "nft insert rule inet filter input udp dport '{ 4789 }' accept",
    ],
  ]);
});
