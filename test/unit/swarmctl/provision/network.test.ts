import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { type Probe, planProbes } from '../../../../swarmctl/cluster/provision/facts/probes.ts';
import { parseHosts, parseSelectors } from '../../../../swarmctl/cluster/provision/flags.ts';
import { chooseAddresses } from '../../../../swarmctl/cluster/provision/network/addresses.ts';
import { planEndpoints } from '../../../../swarmctl/cluster/provision/network/endpoints.ts';
import { planCluster } from '../../../../swarmctl/cluster/provision/plan/plan.ts';
import fc from '../../../support/fast-check.ts';
import { fresh } from './machines.ts';

/** Each machine has a list of `IP PREFIX DEVICE`, in which N is its number. */
function endpointsOf(lists: readonly (readonly string[])[]) {
  const machines = lists.map((list, i) =>
    fresh(i + 1, ...list.map((text) => `address ${text.replace('N', `${i + 1}`)} 1500`)),
  );
  const survey = { machines, peers: [], cluster: undefined };
  return planEndpoints(survey, planCluster(survey, {}), new Map()).endpoints;
}

function choose(lists: readonly (readonly string[])[], isLost = (_probe: Probe) => false) {
  const endpoints = endpointsOf(lists);
  const results = planProbes(endpoints, [4789]).map((probe) => ({
    ...probe,
    failure: isLost(probe) ? 'timeout' : '',
  }));
  return chooseAddresses(endpoints, results)?.map(({ candidates }) => candidates[0]?.ip);
}

test('the shared private network wins, whatever else the machines have', () => {
  const others = fc.shuffledSubarray([
    ...['172.17.N.1 24 docker0', '10.0.2.15 24 nat0', '203.0.113.N 24 eth0'],
    ...['10.9.0.N 24 isolated', '100.64.0.N 32 tailscale0', '2001:db8::N 64 eth0'],
  ]);
  fc.assert(
    fc.property(fc.array(others, { minLength: 2, maxLength: 4 }), (lists) => {
      const isLost = ({ ip, port }: Probe) =>
        ip.startsWith('10.') || (ip.startsWith('192.') && port === 7946);
      const chosen = choose(
        lists.map((list) => [...list, '192.168.5.N 24 eth1']),
        isLost,
      );
      assert.deepEqual(
        chosen,
        lists.map((_, i) => `192.168.5.${i + 1}`),
      );
    }),
    { numRuns: 40 },
  );
});

test('machines without a common private network use public addresses of one family', () => {
  const both = ['10.0.0.N 24 eth1', '203.0.113.N 32 eth0', '2001:db8::N 64 eth0'];
  const isLost = ({ ip }: Probe) => ip.startsWith('10.');
  assert.deepEqual(choose([both, both], isLost), ['203.0.113.1', '203.0.113.2']);
  assert.deepEqual(choose([both, both.slice(2)]), ['2001:db8::1', '2001:db8::2']);
  assert.equal(choose([both.slice(0, 2), both.slice(2)]), undefined);
});

test('in a large cluster, each machine probes the managers and a bounded number of others', () => {
  const endpoints = endpointsOf(Array(100).fill(['fd00::N 64 eth0']));
  const probes = planProbes(endpoints, [4789]).filter(({ port }) => port === 7946);
  const { max } = PROVISION_LIMITS.peers;
  for (const { name, isManager } of endpoints) {
    assert.ok(probes.filter(({ from }) => from === name).length <= max + 3);
    assert.equal(probes.filter(({ to }) => to === name).length, isManager ? 99 : max);
  }
});

test('hosts and --advertise-addr are validated before any login', () => {
  const hosts = parseHosts(['root@a:22', 'root@fd00::1']);
  assert.deepEqual(Object.fromEntries(parseSelectors(['a=10.0.0.1', 'eth1'], hosts)), {
    'root@a:22': '10.0.0.1',
    'root@[fd00::1]': 'eth1',
  });
  for (const value of ['10.0.0.1', 'c=eth0', 'a=']) {
    assert.throws(() => parseSelectors([value], hosts), /HOST=IP/);
  }
  assert.throws(() => parseHosts(['a', 'ssh://a']), /listed twice/);
  assert.throws(() => parseHosts(['a/run/x.sock']), /invalid host/);
});
