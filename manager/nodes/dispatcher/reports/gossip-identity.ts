import { isIP } from 'node:net';
import { forbidden, SwarmError } from '../../../../common/base/errors.ts';
import { levelOf } from '../../../../common/cluster/feature-level.ts';
import { canonicalIpv6 } from '../../../../common/net/dual-stack.ts';
import { hostOf, parseIpPort } from '../../../../common/net/ip-port.ts';
import {
  isGossipIdentityProven,
  publicKeyOf,
} from '../../../../common/system/crypto/gossip-identity.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import type { NodeDescription } from '../../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../../store/types.ts';
import { findCluster } from '../session-message.ts';
import { checkCanEncrypt } from './data-path-condition.ts';

const ESP_NONCE_BYTES = 16;
const WIREGUARD_KEY_BYTES = 32;

/**
 * Every node is told by which key and at which address it knows the others, so a node may only register
 * its own. Throws SWM_PERMISSION_DENIED for an identity that it does not prove or that another node has,
 * SWM_INVALID_ARGUMENT for what is no identity or address. A node without an identity has no gossip.
 */
export function checkGossipIdentity(
  tx: ReadTx,
  node: Node,
  description: NodeDescription,
  leaderId: string,
): void {
  const { dataPathAddr, gossipAddr, gossipPeerId, gossipProof, espNonce } = description;
  if (gossipPeerId === '') return;
  if (!parseIpPort(gossipAddr))
    throw invalid(node, `"${gossipAddr}" is not a valid gossip address`);
  if (dataPathAddr !== '' && !isCanonical(dataPathAddr)) {
    throw invalid(node, `"${dataPathAddr}" is not a valid data path address`);
  }
  if (espNonce.length !== 0 && espNonce.length !== ESP_NONCE_BYTES) {
    throw invalid(node, `its nonce for encrypted networks has ${espNonce.length} bytes`);
  }
  checkWireguardKey(tx, node, description.wireguardKey);
  checkCanEncrypt(tx, node, description);
  const leader = node.id === leaderId ? undefined : tx.get('node', leaderId)?.description;
  if (leader) checkFamilies(node, description, leader);
  // What is stored has been checked, and all nodes register when there is a new leader.
  const known = node.description;
  if (known?.gossipPeerId === gossipPeerId) {
    // A node that was downgraded to a release without proofs registers, so that its release is known.
    if (known.gossipProof.equals(gossipProof) || levelOf(description) === 0) return;
  }
  const key = publicKeyOf(gossipPeerId);
  if (!key) throw invalid(node, `"${gossipPeerId}" is not a valid gossip identity`);
  const owner = { clusterId: findCluster(tx)?.id ?? '', nodeId: node.id };
  if (!isGossipIdentityProven(key, owner, gossipProof)) {
    throw denied(node, 'a gossip identity without a valid proof of ownership');
  }
  for (const other of tx.all('node')) {
    if (other.id === node.id || other.description?.gossipPeerId !== gossipPeerId) continue;
    throw denied(node, `a gossip identity that belongs to node ${other.id}`);
  }
}

/** By its key a kernel tells to which node a packet goes, and from which one it came. */
function checkWireguardKey(tx: ReadTx, node: Node, key: Buffer): void {
  if (key.length === 0 || node.description?.wireguardKey.equals(key)) return;
  if (key.length !== WIREGUARD_KEY_BYTES) {
    throw invalid(node, `its WireGuard key has ${key.length} bytes`);
  }
  for (const { id, description } of tx.all('node')) {
    if (id === node.id || !description?.wireguardKey.equals(key)) continue;
    throw denied(node, `a WireGuard key that belongs to node ${id}`);
  }
}

/**
 * Each node dials each other, and sends it packets of VXLAN, which have one family for a whole network. So all
 * are of the leader's. Throws SWM_PERMISSION_DENIED.
 */
function checkFamilies(node: Node, own: NodeDescription, leader: NodeDescription): void {
  const addresses = [
    ['advertise', hostOf(own.gossipAddr), hostOf(leader.gossipAddr)],
    ['data-path', own.dataPathAddr, leader.dataPathAddr],
  ] as const;
  for (const [option, address, other] of addresses) {
    const [family, wanted] = [isIP(address), isIP(other)];
    if (family === 0 || wanted === 0 || family === wanted) continue;
    throw forbidden(
      `node ${node.id} was not registered: the nodes of this swarm use IPv${wanted}, but ` +
        `${address} is IPv${family}: join with an IPv${wanted} address for --${option}-addr`,
    );
  }
}

/** Kernels write it in the same way: what they have is compared with it. */
function isCanonical(ip: string): boolean {
  return isIP(ip) === 4 || (isIP(ip) === 6 && canonicalIpv6(ip) === ip);
}

function invalid({ id }: Node, what: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `node ${id} was not registered: ${what}`);
}

function denied({ id }: Node, what: string): SwarmError {
  return forbidden(`node ${id} was not registered: it presented ${what}`);
}
