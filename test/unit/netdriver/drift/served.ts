import type { NetworkConfig, SandboxConfig } from '../../../../netdriver/base/types.ts';
import { GossipPort } from '../../../../proto/gen/swarm/gossip.ts';
import { attachment, endpointConfig, ingressNetwork } from '../support/builders.ts';
import type { Laboratory } from '../support/hosts.ts';
import { greet } from '../support/sockets.ts';

/**
 * A task on each host answers `task0`, `task1`, …: at 10.0.1.20 and up on `back`, at the virtual address 10.0.1.2,
 * and on the published port 8080. The client answers `outside` on 8000. All listen on `any`.
 */
export async function serve(
  lab: Laboratory,
  { any, back, tasks }: { any: string; back: NetworkConfig; tasks: readonly SandboxConfig[] },
): Promise<void> {
  const ingressPorts = [GossipPort.fromPartial({ publishedPort: 8080, targetPort: 80 })];
  for (const [index, { driver, kernel }] of lab.hosts.entries()) {
    const { containerId, containerName } = tasks[index]!;
    await driver.setNodeAttachments([
      attachment(ingressNetwork, `10.0.0.${2 + index}/24`),
      attachment(back, `10.0.1.${10 + index}/24`),
    ]);
    await driver.createSandbox(tasks[index]!);
    for (const [network, address, service] of [
      [ingressNetwork, `10.0.0.${20 + index}/24`, { ingressPorts }],
      [back, `10.0.1.${20 + index}/24`, { virtualIp: '10.0.1.2' }],
    ] as const) {
      await driver.connect(containerId, endpointConfig(containerName, network, address, service));
    }
    await driver.enableService(containerId);
    await greet(kernel, containerId.slice(0, 12), 80, `task${index}`, any);
  }
  await greet(lab.client, '', 8000, 'outside', any);
}
