import { DATA_PATH_FEATURE_LEVEL } from '../../common/api/cluster/data-path.ts';
import { failedPrecondition } from '../../common/base/errors.ts';
import { truncatedList } from '../../common/base/text.ts';
import { carriesIpv6, checkOverlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { MTU_OPTION } from '../../common/docker/networks/network-options.ts';
import { type DataPathConfig, EncryptionStage } from '../../proto/gen/swarm/data_path.ts';
import type { Network } from '../../proto/gen/swarm/objects.ts';
import { switchingNodes } from '../model/networks/data-path.ts';
import { isIngress, isOverlay, networkName } from '../model/networks/networks.ts';
import { nodeName } from '../model/nodes/node-name.ts';
import type { ReadTx } from '../store/types.ts';
import { requireLevel } from './feature-gate.ts';

const NAMED_MAX = 5;

/**
 * The stored settings with a request's changes; Docker's clients drop the fields. Throws
 * SWM_FAILED_PRECONDITION if some node or network could not follow.
 */
export function admitDataPath(
  tx: ReadTx,
  stored: DataPathConfig | undefined,
  asked: DataPathConfig | undefined,
): DataPathConfig | undefined {
  const isFiltered = asked?.isFiltered ?? stored?.isFiltered ?? false;
  const isEncrypted = asked?.isEncrypted ?? stored?.isEncrypted ?? false;
  const level = DATA_PATH_FEATURE_LEVEL;
  if (isFiltered !== Boolean(stored?.isFiltered)) {
    requireLevel(tx, { name: 'the VXLAN filter', level, scope: isFiltered ? 'nodes' : 'managers' });
  }
  if (isEncrypted && !stored?.isEncrypted) {
    requireLevel(tx, { name: 'an encrypted data path', level, scope: 'nodes' });
    checkEncryptable(tx);
  }
  return isFiltered || isEncrypted ? { isFiltered, isEncrypted } : undefined;
}

function checkEncryptable(tx: ReadTx): void {
  const nodes = switchingNodes(tx);
  const lacking = nodes.filter(({ description }) => !description?.wireguardKey.length);
  if (lacking.length > 0) {
    const names = lacking.map(({ id }) => nodeName(tx, id));
    throw failedPrecondition(
      `cannot encrypt the data path: the kernel lacks WireGuard on ${truncatedList(names, NAMED_MAX)}`,
      'Install the wireguard kernel module there, and restart swarmd.',
    );
  }
  const isOverIpv6 = nodes.some(({ description }) => description?.dataPathAddr.includes(':'));
  const narrow = [...tx.all('network')].find((one) => isOverlay(one) && !fits(one, isOverIpv6));
  if (!narrow) return;
  throw failedPrecondition(
    `cannot encrypt the data path: WireGuard would leave network ${networkName(narrow)} too small an MTU`,
    `Recreate it with a larger ${MTU_OPTION}.`,
  );
}

function fits(network: Network, isOverIpv6: boolean): boolean {
  const plain = { options: network.spec?.driverConfig?.options ?? {}, isOverIpv6 };
  // The ingress network carries IPv6 wherever its MTU allows.
  const ipv6 = isIngress(network) ? carriesIpv6(plain) : (network.spec?.ipv6Enabled ?? false);
  try {
    checkOverlayMtu({ ...plain, encryptionStage: EncryptionStage.ON }, { ipv6 });
    return true;
  } catch {
    return false;
  }
}
