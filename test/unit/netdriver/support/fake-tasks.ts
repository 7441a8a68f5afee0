import { after, before, mock } from 'node:test';
import { Resolver } from '../../../../netdriver/resolver/resolver.ts';
import { GossipPort } from '../../../../proto/gen/swarm/gossip.ts';
import { settle } from '../../../support/virtual-clock.ts';
import { endpointConfig, ingressNetwork, overlayNetwork, sandboxConfig } from './builders.ts';
import { FakeNode } from './fake-node.ts';
import type { GossipBus } from './gossip-bus.ts';

export const back = overlayNetwork('back');
export const web = { id: 'web', name: 'web', virtualIp: '10.0.1.2' };
const ingressPorts = [GossipPort.fromPartial({ publishedPort: 80, targetPort: 8080 })];

/** For the calling suite only. The DNS resolver needs real sockets, and has its own tests. */
export function useFakeResolver(): void {
  before(() => {
    mock.method(Resolver.prototype, 'start', async () => ({ udpPort: 1, tcpPort: 2 }));
    mock.method(Resolver.prototype, 'stop', () => {});
  });
  after(() => mock.reset());
}

/** Returns a factory of started nodes, which are removed after the calling suite. */
export function useFakeNodes(): (index?: number, bus?: GossipBus) => Promise<FakeNode> {
  const nodes: FakeNode[] = [];
  useFakeResolver();
  after(() => {
    for (const node of nodes) node.remove();
  });
  return async (index, bus) => {
    const node = new FakeNode(index, bus);
    nodes.push(node);
    await node.start();
    return node;
  };
}

/** Runs a ready task of `web` on `back` and ingress; resolves with its container ID. */
export async function runTask(node: FakeNode): Promise<string> {
  const config = sandboxConfig('web.1.task', {
    ports: [{ protocol: 'tcp', containerPort: 90, hostPort: 9090, hostIp: '' }],
  });
  await node.driver.createSandbox(config);
  const onIngress = { ...web, virtualIp: '', ingressPorts };
  await node.driver.connect(
    config.containerId,
    endpointConfig('a', ingressNetwork, '10.0.0.5/24', onIngress),
  );
  await node.driver.connect(config.containerId, endpointConfig('b', back, '10.0.1.3/24', web));
  await node.driver.enableService(config.containerId);
  await settle();
  return config.containerId;
}
