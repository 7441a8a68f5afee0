/**
 * A child process of the `network-change` bench: a node on the real kernel, among as many services as its
 * argument says. For each message that names a change, it makes the change and answers with its cost.
 */
import assert from 'node:assert/strict';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import koffi from 'koffi';
import { formatIp, parseIp } from '../../../netdriver/base/ipv4.ts';
import { containerNetns, overlayNetns } from '../../../netdriver/base/names.ts';
import type { NetworkConfig } from '../../../netdriver/base/types.ts';
import { balancerNetnsOf } from '../../../netdriver/overlay/balancer-endpoint.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from '../../unit/netdriver/support/builders.ts';
import {
  testGrantKeys,
  testNodeId,
  testPeers,
} from '../../unit/netdriver/support/granted-driver.ts';
import { inside, Laboratory, type TestHost } from '../../unit/netdriver/support/hosts.ts';
import { RemoteEndpoint } from '../../unit/netdriver/support/remote-endpoints.ts';
import { lookUp } from '../../unit/netdriver/support/sockets.ts';

export type Change = keyof typeof CHANGES;

export interface Cost {
  /** Of the node and its `nft` and `conntrack` processes, with the drift checks that the change causes. */
  readonly cpuMs: number;
  /** Until the last write to the kernel is done. */
  readonly wallMs: number;
  readonly longestStallMs: number;
}

/** Longer than the polling interval and the delay of a drift check together. */
const QUIET_MS = 800;
const [FIRST_PORT, PORT_STEP] = [10_000, Number(process.argv[3])];
const services = Number(process.argv[2]);
/** The node that dies and moves has this many tasks, whatever the size of the cluster. */
const [SMALL_NODE, ITS_TASKS] = [9, 10];

const ipv6 = { subnet: 'fd00:2::/64', gateway: 'fd00:2::1' };
const back = overlayNetwork('back', {
  subnets: [{ subnet: '10.2.0.0/16', gateway: '10.2.0.1', vni: 4097, ipv6 }],
});
const ingress = {
  ...ingressNetwork,
  subnets: [{ subnet: '10.1.0.0/16', gateway: '10.1.0.1', vni: 4096 }],
};
const addressOf = ({ subnets }: NetworkConfig, host: number) =>
  formatIp(parseIp(subnets[0]?.gateway ?? '') + host);

const lab = new Laboratory(1);
for (const event of ['disconnect', 'SIGINT', 'SIGTERM']) {
  process.once(event, () => lab.remove().finally(() => process.exit()));
}
await lab.start();
const host = lab.hosts[0] as TestHost;
const { driver, kernel } = host;
let peers = testPeers((index) => `192.168.90.${index}`);
for (const { nodeId } of peers) lab.bus.memberIds.add(nodeId);
let [lastWrite, lastActivity, running, tasks] = [0, 0, 0, 0];
watchKernel();

/** Addresses as the allocator hands them out: a VIP, then the service's tasks. */
function serviceOf(network: NetworkConfig, number: number, isPublished: boolean) {
  const port = { publishedPort: FIRST_PORT + number * PORT_STEP, targetPort: 80 };
  const virtualIp = addressOf(network, 100 + number * 4);
  return {
    id: `s${number}`,
    name: `s${number}`,
    virtualIp,
    ingressPorts: network.ingress && isPublished ? [port] : [],
  };
}

/** A remote task's endpoints, not yet announced. */
function task(number: number, slot: number, node: number, isPublished = true): RemoteEndpoint[] {
  const key = `t${++tasks}`;
  return (isPublished ? [back, ingress] : [back]).map((network) => {
    const service = {
      ...serviceOf(network, number, isPublished),
      taskName: `s${number}.${slot}.${key}`,
    };
    const place = { networkId: network.id, owner: testNodeId(node), key };
    return new RemoteEndpoint(lab.bus, place, addressOf(network, 100 + number * 4 + slot), {
      taskId: key,
      service,
    });
  });
}

function announce(endpoints: readonly RemoteEndpoint[]): void {
  for (const endpoint of endpoints) {
    endpoint.announce({ containerId: endpoint.place.key.slice(1).padEnd(64, 'a'), ipv6: true });
  }
}

async function attach(name: string, number: number, slot: number): Promise<string> {
  const config = sandboxConfig(`s${number}.${slot}.${name}`);
  await driver.createSandbox(config);
  for (const network of [ingress, back]) {
    const { ingressPorts: _, ...service } = serviceOf(network, number, false);
    const address = `${addressOf(network, 100 + number * 4 + slot)}/16`;
    await driver.connect(config.containerId, endpointConfig(name, network, address, service));
  }
  await driver.enableService(config.containerId);
  return config.containerId;
}

await driver.setNodeAttachments(
  [back, ingress].map((network) => attachment(network, `${addressOf(network, 1)}/16`)),
);
const client = containerNetns(await attach('client', 0, 3));
const initial = Array.from({ length: services }, (_, number) => [
  ...task(number, 1, number < ITS_TASKS ? SMALL_NODE : 2 + (number % 7)),
  ...task(number, 2, 2 + ((number + 1) % 7)),
]).flat();
let subject: RemoteEndpoint[] = [];
let local = '';
let repairs = 0;

const adding = (make: () => RemoteEndpoint[]) => () => {
  subject = make();
  return () => announce(subject);
};
const removing = () => () => {
  for (const endpoint of subject) endpoint.withdraw();
};

/** Each prepares a change, such as by signing its grants, and returns the function that makes it. */
const CHANGES = {
  'all services arrive': () => {
    // Written before the measurement begins, and delivered in the next turn.
    announce(initial.splice(0));
    return () => {};
  },
  'backend added': adding(() => task(50, 3, 2)),
  'backend drained': () => () => {
    for (const endpoint of subject) endpoint.update({ serviceDisabled: true });
  },
  'backend removed': removing,
  'service added': adding(() => task(services, 1, 2, false)),
  'service removed': removing,
  'service with a published port added': adding(() => task(services, 1, 2)),
  'service with a published port removed': removing,
  'node appears': adding(() => {
    const place = { networkId: ingress.id, owner: testNodeId(8), key: 'balancer' };
    return [new RemoteEndpoint(lab.bus, place, addressOf(ingress, 8))];
  }),
  'node leaves': removing,
  'node with 10 tasks dies': () => () => lab.bus.setAlive(testNodeId(SMALL_NODE), false),
  'node with 10 tasks returns': () => () => lab.bus.setAlive(testNodeId(SMALL_NODE), true),
  'node with 10 tasks moves': () => () => {
    peers = peers.map((peer) => {
      const dataPathAddr = peer.dataPathAddr.endsWith('.9') ? '192.168.90.99' : '192.168.90.9';
      return peer.nodeId === testNodeId(SMALL_NODE) ? { ...peer, dataPathAddr } : peer;
    });
    return driver.setPeers(peers, testGrantKeys, []);
  },
  'local task attaches': () => async () => {
    local = await attach('local', 60, 3);
  },
  'local task detaches': () => () => driver.removeSandbox(local),
  'drift is repaired': () => {
    const balancer = balancerNetnsOf(back);
    const vip = serviceOf(back, 7, false).virtualIp;
    inside(kernel, balancer, 'nft', 'flush chain ip swarm prerouting');
    inside(kernel, balancer, 'ip', 'route', 'del', 'local', vip, 'dev', 'eth0', 'table', 'local');
    inside(
      kernel,
      overlayNetns(back.id),
      'ip',
      'neigh',
      'del',
      addressOf(back, 101),
      'dev',
      'vxlan0',
    );
    repairs += 3;
    return async () => {
      while (host.repairs.length < repairs) await sleep(50);
    };
  },
  'full comparison': () => () => driver.joinSwarm(host.identity),
};

/** Notes when the driver last wrote to the kernel, and when it last read or wrote. */
function watchKernel(): void {
  const writes = ['apply', 'tryApply', 'nft', 'deleteFlows'] as const;
  for (const name of [...writes, 'nftTable', 'pacedState', 'pacedPeerEntries'] as const) {
    const call = kernel[name].bind(kernel) as (netns: string, input?: string) => Promise<unknown>;
    const watched = async (netns: string, input?: string) => {
      running += 1;
      try {
        return await call(netns, input);
      } finally {
        running -= 1;
        const isWrite = writes.some((write) => write === name);
        if (isWrite && input?.length) lastWrite = performance.now();
        if (!isWrite || input?.length) lastActivity = performance.now();
      }
    };
    Object.assign(kernel, { [name]: watched });
  }
}

const getrusage = koffi.load(null).func('int getrusage(int who, _Out_ void *usage)');

function cpuMs(): number {
  const RUSAGE_CHILDREN = -1;
  const children = new BigInt64Array(18);
  getrusage(RUSAGE_CHILDREN, children);
  const [userS = 0, userUs = 0, systemS = 0, systemUs = 0] = [...children].map(Number);
  const { user, system } = process.cpuUsage();
  return (userS + systemS) * 1000 + (userUs + systemUs + user + system) / 1000;
}

/** Resolves when the kernel has been left alone for a while, and the event loop was idle meanwhile. */
async function quiet(): Promise<void> {
  for (let isBusy = true; isBusy; ) {
    const before = performance.eventLoopUtilization();
    await sleep(Math.max(100, lastActivity + QUIET_MS - performance.now()));
    const { utilization } = performance.eventLoopUtilization(before);
    isBusy = running > 0 || utilization > 0.3 || performance.now() - lastActivity < QUIET_MS;
  }
}

async function measure(change: Change): Promise<Cost> {
  const make = CHANGES[change]();
  // Sampling the delay costs CPU, so it is coarse.
  const delay = monitorEventLoopDelay({ resolution: 10 });
  const isLarge = ['all services arrive', 'drift is repaired', 'full comparison'].includes(change);
  if (isLarge) delay.enable();
  const [cpu, start] = [cpuMs(), performance.now()];
  lastActivity = start;
  await make();
  await quiet();
  const { data } = await lookUp(kernel, client, 's7');
  const cost = { cpuMs: cpuMs() - cpu, wallMs: lastWrite - start, longestStallMs: delay.max / 1e6 };
  delay.disable();
  assert.deepEqual(data, [serviceOf(back, 7, false).virtualIp]);
  assert.ok(cost.wallMs > 0 || change === 'full comparison', `${change}: nothing was written`);
  assert.equal(host.repairs.length, repairs, `${change}: unexpected repairs: ${host.repairs}`);
  return cost;
}

process.on('message', async (change: Change) => {
  try {
    process.send?.(await measure(change));
  } catch (error) {
    console.error(error);
    process.disconnect();
  }
});
await quiet();
process.send?.('ready');
