import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { parseConnections } from '../../../../netdriver/kernel/conntrack/arguments.ts';
import { DirectTraffic } from '../../../../netdriver/sandbox/direct-traffic.ts';
import {
  DIRECT_TRAFFIC_CHAIN,
  includesDirect,
} from '../../../../netdriver/sandbox/rules/direct-traffic.ts';
import { Sandbox } from '../../../../netdriver/sandbox/sandbox.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { endpointConfig, ingressNetwork, sandboxConfig } from '../support/builders.ts';
import { back, web } from '../support/fake-tasks.ts';

const sandbox = new Sandbox(sandboxConfig('web.1.task'));
for (const [index, network] of [ingressNetwork, back].entries()) {
  const address = `10.0.${index}.5/24`;
  const config = endpointConfig('a', network, address, {
    ...web,
    routedPorts: [{ targetPort: 80, dialPort: 80 }],
  });
  sandbox.endpoints.set(network.id, {
    config,
    address,
    ifname: `eth${index}`,
    mac: '',
    gateway: '',
  });
}

function listed(from: string, to: string, port: number, flag = '') {
  return parseConnections(
    `tcp      6 431999 ESTABLISHED src=${from} dst=${to} sport=40000 dport=${port} zone-orig=2 ${flag}src=${to} dst=${from} sport=80 dport=40000 mark=0 use=1\n`,
  );
}

test('only inbound connections that bypass the proxies are direct', () => {
  for (const [what, connections, isDirect] of [
    ['VIP', listed('10.0.1.9', '10.0.1.5', 80), true],
    ['published port with SNAT', listed('10.0.0.2', '10.0.0.5', 8080), true],
    ['proxy', listed('10.0.0.2', '10.0.0.5', 80), false],
    ['health check', listed('127.0.0.1', '127.0.0.1', 80), false],
    ['health check by hostname', listed('10.0.1.5', '10.0.1.5', 80), false],
    ['egress', listed('10.0.1.5', '10.0.1.7', 5432), false],
    ['stray packet', listed('10.0.1.9', '10.0.1.5', 80, '[UNREPLIED] '), false],
  ] as const)
    assert.equal(includesDirect(sandbox, connections), isDirect, what);
});

test('conntrack is listed only when packets cease, and rarely while a connection is silent', async () => {
  const clock = new VirtualClock();
  const state = { isCounted: false, packets: 0, isOpen: false, scans: 0 };
  const traffic = new DirectTraffic({
    clock,
    logger: silentLogger,
    sandboxOf: () => sandbox,
    wiring: {
      countDirectTraffic: async (_, isCounted) => void Object.assign(state, { isCounted }),
    },
    kernel: {
      nftCounts: () => new Map(state.isCounted ? [[DIRECT_TRAFFIC_CHAIN, state.packets]] : []),
      async openConnections() {
        state.scans++;
        return state.isOpen ? listed('10.0.1.9', '10.0.1.5', 80) : [];
      },
    },
  });
  const sample = async (count: number) => {
    const results = [];
    for (let i = 0; i < count; i++) {
      results.push(traffic.read(sandbox.id));
      await clock.advance(2_000);
    }
    return [[...new Set(results)], state.scans];
  };
  assert.deepEqual(await sample(30), [[undefined, false], 1]);
  state.packets++;
  assert.deepEqual(await sample(3), [[true, false], 2]);
  Object.assign(state, { packets: 5, isOpen: true });
  assert.deepEqual(await sample(20), [[true], 4]);
  state.isOpen = false;
  assert.deepEqual(await sample(20), [[true, false], 5]);
  traffic.unwatch(sandbox.id);
  await clock.advance(0);
  assert.equal(state.isCounted, false);
});
