import type { Clock } from '../../../common/async/clock.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { targetOf } from '../../../common/cluster/data-path.ts';
import { msToDuration } from '../../../common/formats/duration.ts';
import { Cluster, Network, Node } from '../../../proto/gen/swarm/objects.ts';
import {
  type ClusterSpec,
  NetworkSpec,
  NodeSpec_Availability,
} from '../../../proto/gen/swarm/specs.ts';
import { Certificate, IssuanceState, NodeRole } from '../../../proto/gen/swarm/types.ts';
import type { ManagerSecurity } from '../../access/ca/index.ts';
import { newUnlockKey } from '../../access/ca/index.ts';
import { hashAndTokens } from '../../access/ca/pki/join-token.ts';
import { DEFAULT_CERTIFICATE_VALIDITY_MS } from '../../access/ca/pki/root-ca.ts';
import { newNode } from '../../access/ca/signing/ca-service.ts';
import { recordStoredFeatures } from '../../admission/feature-gate.ts';
import { PREDEFINED_LABEL } from '../../admission/network.ts';
import { withOwner } from '../../admission/owner.ts';
import type { WriteTx } from '../../store/types.ts';
import { allocateNetwork } from '../../workloads/allocator/network.ts';

const DEFAULT_POOL = '10.0.0.0/8';
const DEFAULT_SUBNET_SIZE = 24;
const DEFAULT_DATA_PATH_PORT = 4789;
const PREDEFINED_NETWORKS = ['bridge', 'host'];

/** A new cluster, of which this is the first manager. Needs the root key of `bootstrap`. */
export interface BootstrapMode {
  readonly type: 'bootstrap';
  /** What is not set gets Docker's defaults. */
  readonly spec: ClusterSpec;
  readonly availability: NodeSpec_Availability;
  /** CIDRs; empty for 10.0.0.0/8. */
  readonly defaultAddressPool: readonly string[];
  /** Prefix length of automatic subnets; 0 for 24. */
  readonly subnetSize: number;
  /** UDP port of VXLAN; 0 for 4789. */
  readonly dataPathPort: number;
  /** CIDR: where this host has routes to. The first subnet is chosen before the node describes itself. */
  readonly routes?: readonly string[];
}

export interface ClusterSetup {
  readonly clock: Clock;
  readonly random: Random;
  readonly securityConfig: ManagerSecurity;
  /** Set in the process that begins the cluster. */
  readonly bootstrap: BootstrapMode | undefined;
}

/**
 * What a leader makes sure of before it does anything else: on a fresh cluster the cluster object and
 * the ingress network (the first, so that it gets the first VXLAN id), and always its own
 * node, the predefined networks and the required feature level. Changes nothing when all is there.
 */
export function setUpCluster(tx: WriteTx, setup: ClusterSetup): void {
  const { clusterId } = setup.securityConfig.identity;
  if (!tx.get('cluster', clusterId)) {
    tx.create('cluster', newCluster(setup));
    // Its routes are known then, and the ingress network avoids them.
    ensureOwnNode(tx, setup);
    createNetwork(tx, setup, NetworkSpec.fromPartial({ annotations: INGRESS, ingress: true }));
  }
  ensureOwnNode(tx, setup);
  for (const name of PREDEFINED_NETWORKS) {
    if (tx.find('network', { name }).length > 0) continue;
    const annotations = { name, labels: { [PREDEFINED_LABEL]: 'true' } };
    createNetwork(tx, setup, NetworkSpec.fromPartial({ annotations, driverConfig: { name } }));
  }
  recordStoredFeatures(tx);
}

const INGRESS = { name: 'ingress' };

function newCluster(setup: ClusterSetup): Cluster {
  const { bootstrap, random, securityConfig } = setup;
  const { rootCa } = securityConfig;
  if (!bootstrap || !(rootCa.keyPem || bootstrap.spec.caConfig?.externalCas.length)) {
    throw new SwarmError(
      'SWM_INTERNAL',
      'the cluster of this manager was never fully initialized',
      {
        hint: 'Leave it with "swarmctl leave --force" and create a new one.',
      },
    );
  }
  const { digest, certificatePem, keyPem = '' } = rootCa;
  const { isFiltered = true, isEncrypted = false } = bootstrap.spec.dataPath ?? {};
  const dataPath = isFiltered || isEncrypted ? { isFiltered, isEncrypted } : undefined;
  return Cluster.fromPartial({
    id: securityConfig.identity.clusterId,
    spec: { ...completeSpec(bootstrap.spec), dataPath },
    dataPath: { mode: targetOf(dataPath) },
    rootCa: {
      caCert: Buffer.from(certificatePem),
      caKey: Buffer.from(keyPem),
      lastForcedRotation: bootstrap.spec.caConfig?.forceRotate ?? 0,
      ...hashAndTokens(digest, random),
    },
    unlockKeys: bootstrap.spec.encryptionConfig?.autoLockManagers ? [newUnlockKey(random)] : [],
    defaultAddressPool:
      bootstrap.defaultAddressPool.length > 0 ? bootstrap.defaultAddressPool : [DEFAULT_POOL],
    subnetSize: bootstrap.subnetSize || DEFAULT_SUBNET_SIZE,
    vxlanUdpPort: bootstrap.dataPathPort || DEFAULT_DATA_PATH_PORT,
  });
}

/** Docker's defaults for what `spec` leaves open. */
function completeSpec(spec: ClusterSpec): ClusterSpec {
  const { raft } = spec;
  return {
    ...spec,
    annotations: { labels: {}, indices: [], ...spec.annotations, name: 'default' },
    orchestration: spec.orchestration ?? { taskHistoryRetentionLimit: 5 },
    dispatcher: {
      heartbeatPeriod: spec.dispatcher?.heartbeatPeriod ?? msToDuration(5_000),
    },
    raft: {
      snapshotInterval: raft?.snapshotInterval || 10_000,
      keepOldSnapshots: raft?.keepOldSnapshots ?? 0,
      logEntriesForSlowFollowers: raft?.logEntriesForSlowFollowers || 500,
      heartbeatTick: raft?.heartbeatTick || 1,
      electionTick: raft?.electionTick || 10,
    },
    caConfig: {
      externalCas: [],
      forceRotate: 0,
      ...spec.caConfig,
      // A root that the spec brings is stored as the cluster's root, and nowhere else.
      signingCaCert: Buffer.alloc(0),
      signingCaKey: Buffer.alloc(0),
      nodeCertExpiry:
        spec.caConfig?.nodeCertExpiry ?? msToDuration(DEFAULT_CERTIFICATE_VALIDITY_MS),
    },
  };
}

function ensureOwnNode(tx: WriteTx, { securityConfig, bootstrap }: ClusterSetup): void {
  const { nodeId: id } = securityConfig.identity;
  if (tx.get('node', id)) return;
  tx.create('node', firstManagerNode(id, securityConfig.certificatePem, bootstrap));
}

export function firstManagerNode(
  id: string,
  certificatePem: string,
  bootstrap: Pick<BootstrapMode, 'availability' | 'routes'> | undefined,
): Node {
  const certificate = Certificate.fromPartial({
    role: NodeRole.MANAGER,
    cn: id,
    status: { state: IssuanceState.ISSUED },
    certificate: Buffer.from(certificatePem),
  });
  const { availability = NodeSpec_Availability.ACTIVE, routes } = bootstrap ?? {};
  const node = newNode(id, certificate, availability);
  return routes ? Node.fromPartial({ ...node, description: { routes } }) : node;
}

function createNetwork(tx: WriteTx, { random }: ClusterSetup, spec: NetworkSpec): void {
  const network = withOwner(tx, 'network', { ...Network.fromPartial({ id: newId(random) }), spec });
  tx.create('network', network);
  const meta = tx.get('network', network.id)?.meta;
  tx.update('network', { ...allocateNetwork(tx, network), meta });
}
