import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import {
  ClusterSpec,
  type ConfigSpec,
  NetworkSpec,
  NodeSpec,
  SecretSpec,
} from '../../proto/gen/swarm/specs.ts';
import { fileBytes, sizeOf } from '../store/sizes.ts';
import type { ReadTx } from '../store/types.ts';
import { type FieldLimits, fieldsOver, sizeOver } from './field-limits.ts';
import { amountOver, headroomOf, type Violations } from './violations.ts';

/** The limits of everything but services. */

const SWARM_FIELDS: FieldLimits = {
  taskHistoryRetentionLimit: LIMITS.taskHistory,
  snapshotInterval: LIMITS.raftEntries,
  logEntriesForSlowFollowers: LIMITS.raftEntries,
  keepOldSnapshots: LIMITS.oldSnapshots,
  heartbeatTick: LIMITS.raftTicks,
  electionTick: LIMITS.raftTicks,
  heartbeatPeriod: LIMITS.heartbeatPeriod,
  nodeCertExpiry: LIMITS.certificateExpiry,
  externalCas: LIMITS.externalCas,
};

export function* swarmOverLimits(spec: ClusterSpec): Violations {
  yield* fieldsOver(spec, SWARM_FIELDS);
  yield* sizeOver(LIMITS.swarmSpecBytes, 'Spec', spec, sizeOf(ClusterSpec, spec));
}

export function* networkOverLimits(spec: NetworkSpec): Violations {
  const configs = spec.ipam?.configs ?? [];
  yield* amountOver(LIMITS.subnets, 'IPAM.Config', configs.length);
  const aux = configs.reduce((sum, { reserved }) => sum + Object.keys(reserved).length, 0);
  yield* amountOver(LIMITS.auxAddresses, 'IPAM.Config.AuxiliaryAddresses', aux);
  yield* fieldsOver(spec);
  yield* sizeOver(LIMITS.networkSpecBytes, 'Network', spec, sizeOf(NetworkSpec, spec));
}

export function* nodeOverLimits(spec: NodeSpec | undefined): Violations {
  if (!spec) return;
  yield* fieldsOver(spec);
  yield* sizeOver(LIMITS.metadataBytes, 'NodeSpec', spec, sizeOf(NodeSpec, spec));
}

/** Of a secret or config, apart from its data. */
export function* fileOverLimits(spec: SecretSpec | ConfigSpec): Violations {
  const metadata = { ...spec, data: Buffer.alloc(0) };
  yield* fieldsOver(metadata);
  yield* sizeOver(LIMITS.metadataBytes, 'Spec', metadata, SecretSpec.encode(metadata).len);
}

/** The limits on all secrets or all configs together, with `spec` as the spec of `id`. */
export function* filesOverLimits(
  tx: ReadTx,
  kind: 'secret' | 'config',
  id: string,
  spec: SecretSpec | ConfigSpec,
): Violations {
  const stored = tx.get(kind, id);
  const count = tx.count(kind) + (stored ? 0 : 1);
  const bytes = tx.fileBytes(kind) - fileBytes(stored?.spec) + fileBytes(spec);
  yield* amountOver(LIMITS.files, kind === 'secret' ? 'Secrets' : 'Configs', count);
  const field = `Data, with the other ${kind}s`;
  yield* amountOver(LIMITS.totalFileBytes, field, bytes, headroomOf(LIMITS.metadataBytes.max));
}
