import { sendsEncrypted } from '../../common/cluster/data-path.ts';
import { outerPort } from '../../common/cluster/data-path-ports.ts';
import { type Encryption, encryptionOf } from '../../common/docker/networks/network-options.ts';
import { EncryptionStage } from '../../proto/gen/swarm/data_path.ts';
import { WIREGUARD_NETNS } from '../base/names.ts';
import type { NetworkConfig } from '../base/types.ts';
import { HOST, type Netns } from '../kernel/types.ts';

/** A VXLAN device can neither move its socket nor be renamed while up, so the swarm's encryption has its own. */
const [OWN, SWARM_ENCRYPTED] = ['vxlan', 'vxlanw'] as const;
export const PREFIXES = [OWN, SWARM_ENCRYPTED] as const;

/** One way in which the frames of an overlay travel between nodes. */
export interface Tunnel {
  /** Of the names of its VXLAN devices. */
  readonly prefix: string;
  /** The namespace of the UDP sockets. That of WireGuard has no other link, so no plaintext passes there. */
  readonly outside: Netns;
  readonly port: number;
}

type Staged = Pick<NetworkConfig, 'encryptionStage'>;

/** `network` at a stage of the swarm's encryption. An encryption of its own takes precedence. */
export function atStage(network: NetworkConfig, stage: EncryptionStage): NetworkConfig {
  const follows = network.driver === 'overlay' && !encryptionOf(network.options);
  const encryptionStage = follows ? stage : EncryptionStage.OFF;
  if (encryptionStage === (network.encryptionStage ?? EncryptionStage.OFF)) return network;
  const { encryptionStage: _, ...rest } = network;
  return encryptionStage ? { ...rest, encryptionStage } : rest;
}

/** How this node encrypts what it sends on a network. */
export function encryptionIn(
  network: Staged & Pick<NetworkConfig, 'options'>,
): Encryption | undefined {
  return sendsEncrypted(network.encryptionStage) ? 'wireguard' : encryptionOf(network.options);
}

/** The first sends. During a switch, a second one receives from the nodes at an adjacent stage. */
export function prefixesOf({ encryptionStage }: Staged): readonly string[] {
  if (encryptionStage === EncryptionStage.RECEIVING) return [OWN, SWARM_ENCRYPTED];
  if (encryptionStage === EncryptionStage.SENDING) return [SWARM_ENCRYPTED, OWN];
  return [encryptionStage ? SWARM_ENCRYPTED : OWN];
}

/**
 * In the order of `prefixesOf`. ESP has a port of its own: IPsec policies know ports but no VNIs, and keep
 * plaintext off it whatever happens to firewall rules.
 */
export function tunnelsOf(
  network: Staged & Pick<NetworkConfig, 'options'>,
  dataPathPort: number,
): Tunnel[] {
  return prefixesOf(network).map((prefix) => {
    const encryption = prefix === OWN ? encryptionOf(network.options) : 'wireguard';
    return {
      prefix,
      outside: encryption === 'wireguard' ? WIREGUARD_NETNS : HOST,
      port: encryption === 'esp' ? outerPort('esp', dataPathPort) : dataPathPort,
    };
  });
}
