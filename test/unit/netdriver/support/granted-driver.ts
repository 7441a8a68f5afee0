import { ordinalOf } from '../../../../common/net/dual-stack.ts';
import { GrantSigner } from '../../../../common/system/crypto/grants.ts';
import type {
  EndpointConfig,
  EndpointInfo,
  SwarmIdentity,
} from '../../../../netdriver/base/types.ts';
import { NetDriver } from '../../../../netdriver/net-driver.ts';
import { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { EndpointGrant } from '../../../../proto/gen/swarm/gossip.ts';
import type { NetworkAttachment } from '../../../../proto/gen/swarm/objects.ts';

const NODES = 9;
const signer = new GrantSigner(Buffer.alloc(32, 1));
let version = 0;

/** A node's grant for an address, as the tests' managers sign it; later ones are later assignments. */
export function testGrant(
  nodeId: string,
  networkId: string,
  address: string,
  more: Parameters<typeof EndpointGrant.fromPartial>[0] = {},
): Buffer {
  version += 1;
  const place = { nodeId, networkId, address: numbered(address), version };
  return signer.sign(EndpointGrant.fromPartial({ ...place, ...more }));
}

/** As managers name endpoints of networks with IPv6 alone; these have 64 bits for them in tests. */
function numbered(address: string): string {
  const [ip = ''] = address.split('/');
  return ip.includes(':') ? (ordinalOf(ip, `${ip}/64`) ?? '') : ip;
}

/** The nodes that tests have: `node1` and so on, with `address(1)` and so on. */
export function testPeers(address: (index: number) => string): GossipPeer[] {
  return Array.from({ length: NODES }, (_, i) =>
    GossipPeer.fromPartial({ nodeId: testNodeId(i + 1), dataPathAddr: address(i + 1) }),
  );
}

export const testGrantKeys = [signer.publicKey];

export function testNodeId(index: number): string {
  return `node${index}`.padEnd(25, '0');
}

/** A driver whose endpoints all were assigned by the managers of the tests. */
export class GrantedDriver extends NetDriver {
  #nodeId = '';

  override async joinSwarm(identity: SwarmIdentity): Promise<void> {
    this.#nodeId = identity.nodeId;
    const network = identity.dataPathAddr.replace(/\w+$/, '');
    await this.setPeers(
      testPeers((index) => `${network}${index}`),
      testGrantKeys,
      [],
    );
    await super.joinSwarm(identity);
  }

  override connect(containerId: string, config: EndpointConfig): Promise<EndpointInfo> {
    const [address] = config.addresses;
    if (config.network.driver !== 'overlay' || !address) return super.connect(containerId, config);
    const { service } = config;
    const taskName = this.sandbox(containerId)?.config.containerName ?? '';
    const grant = testGrant(this.#nodeId, config.network.id, address, {
      taskId: config.taskId ?? 'a task',
      ...(service
        ? { service: { ...service, virtualIp: numbered(service.virtualIp), taskName } }
        : {}),
    }).toString('base64');
    return super.connect(containerId, { ...config, grant });
  }

  override setNodeAttachments(attachments: readonly NetworkAttachment[]): Promise<void> {
    const granted = attachments.map((attachment) => {
      const { network, addresses } = attachment;
      const grant = testGrant(this.#nodeId, network?.id ?? '', addresses[0] ?? '');
      return { ...attachment, grant };
    });
    return super.setNodeAttachments(granted);
  }
}
