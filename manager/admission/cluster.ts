import { invalid } from '../../common/base/errors.ts';
import { durationMs } from '../../common/formats/duration.ts';
import { normalizePem } from '../../common/formats/pem.ts';
import {
  HEARTBEAT_PERIOD_MIN_MS,
  CLUSTER_LIMITS as LIMITS,
  MIN_CERTIFICATE_VALIDITY_MS,
} from '../../common/limits/cluster.ts';
import {
  ClusterSpec,
  type ExternalCA,
  ExternalCA_CAProtocol,
} from '../../proto/gen/swarm/specs.ts';
import { sizeOf } from '../store/encoding/sizes.ts';
import { type FieldLimits, fieldsOver, sizeOver } from './field-limits.ts';
import { logDriverViolations } from './log-driver.ts';

import { attempt, refuseNew, type Violations, violation } from './violations.ts';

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

/** Throws SWM_INVALID_ARGUMENT for what is wrong with `spec` and not with `stored`. */
export function admitCluster(spec: ClusterSpec, stored?: ClusterSpec): void {
  refuseNew(clusterViolations(spec), stored && clusterViolations(stored));
}

export function* clusterViolations(spec: ClusterSpec): Violations {
  yield* fieldsOver(spec, SWARM_FIELDS);
  yield* sizeOver(LIMITS.swarmSpecBytes, 'Spec', spec, sizeOf(ClusterSpec, spec));
  if (spec.annotations?.name !== 'default') {
    yield violation(invalid('swarm spec must be named "default"'));
  }
  yield* logDriverViolations(spec.taskDefaults?.logDriver);
  const expiry = spec.caConfig?.nodeCertExpiry;
  if (expiry && durationMs(expiry, 0) < MIN_CERTIFICATE_VALIDITY_MS) {
    yield violation(invalid('minimum certificate expiry time is: 1h0m0s'), expiry);
  }
  yield* attempt(validateHeartbeat, durationMs(spec.dispatcher?.heartbeatPeriod, 0));
  const { heartbeatTick = 0, electionTick = 0 } = spec.raft ?? {};
  if (heartbeatTick !== 0 && electionTick !== 0 && electionTick <= heartbeatTick) {
    const message = `the election tick (${electionTick}) must be above the heartbeat tick (${heartbeatTick})`;
    yield violation(invalid(message));
  }
  for (const ca of spec.caConfig?.externalCas ?? []) yield* attempt(validateExternalCa, ca);
}

/** 0 is the default. */
function validateHeartbeat(ms: number): void {
  if (ms < 0) throw invalid('heartbeat time period cannot be a negative duration');
  if (ms === 0 || ms >= HEARTBEAT_PERIOD_MIN_MS) return;
  throw invalid(
    `Dispatcher.HeartbeatPeriod: ${ms} ms is under the limit of ${HEARTBEAT_PERIOD_MIN_MS} ms (dispatcher heartbeat period)`,
    'API durations are in nanoseconds: 5 seconds is 5000000000.',
  );
}

/** Throws SWM_INVALID_ARGUMENT for an external CA that could never be asked. */
function validateExternalCa({ protocol, url, caCert }: ExternalCA): void {
  if (protocol !== ExternalCA_CAProtocol.CFSSL) throw invalid('invalid external CA protocol');
  if (!URL.canParse(url) || new URL(url).protocol !== 'https:') {
    throw invalid(
      `invalid URL of an external CA: "${url}"`,
      'The expected form is https://HOST:PORT/api/v1/cfssl/sign.',
    );
  }
  if (caCert.length > 0 && normalizePem(caCert.toString()) === '') {
    throw invalid(`the CA certificate of the external CA at ${url} is not PEM-encoded`);
  }
}
