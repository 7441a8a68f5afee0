import { abbreviate } from '../../common/abbreviate.ts';
import { VOLUME_POLICY_LABEL } from '../../common/docker/volume-policy.ts';
import { SwarmError } from '../../common/errors.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { Mount, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../proto/gen/swarm/types.ts';
import { CLAIMS_FEATURE_LEVEL } from '../store/claim-lifecycle.ts';
import { supportsLevel } from '../store/cluster-level.ts';
import {
  firstTask,
  labelledPolicy,
  mustStopFirst,
  serviceVolumes,
  stableName,
  volumeMounts,
} from '../store/local-volumes.ts';
import type { ReadTx } from '../store/types.ts';
import { attempt, type Violations } from './violations.ts';

const SHOWN_LENGTH = 80;

export function* volumePolicyViolations(spec: ServiceSpec): Violations {
  for (const mount of volumeMounts(spec.task)) yield* attempt(() => validatePolicy(spec, mount));
}

export function* volumePolicyWarnings(tx: ReadTx, spec: ServiceSpec): Iterable<string> {
  const misplaced = [spec.annotations?.labels, containerLabels(spec)];
  if (misplaced.some((labels) => labels?.[VOLUME_POLICY_LABEL] !== undefined)) {
    yield `The label ${VOLUME_POLICY_LABEL} is ignored here: set it on the mount, with volume-label=`;
  }
  if (spec.update?.order !== Order.START_FIRST && spec.rollback?.order !== Order.START_FIRST)
    return;
  const [service] = tx.find('service', { name: spec.annotations?.name ?? '' });
  if (service && mustStopFirst({ ...service, spec })) {
    yield `The order start-first is ignored: two tasks would write to the same pinned volume. To allow that, mount it with volume-label=${VOLUME_POLICY_LABEL}=prefer`;
  }
}

/** Turns the default `pin` on with a service's first local volume. Older services keep `prefer`. */
export function withVolumeDefaults(tx: ReadTx, service: Service, stored?: Service): Service {
  const hasVolumes = (one: Service | undefined) => one && serviceVolumes(one).length > 0;
  const isFirst = hasVolumes(service) && !hasVolumes(stored);
  const pinsByDefault = isFirst && supportsLevel(tx, CLAIMS_FEATURE_LEVEL);
  return pinsByDefault ? { ...service, pinsByDefault } : service;
}

export function usesVolumePolicies({ pinsByDefault, spec }: Service): boolean {
  const isBinding = (mount: Mount) => (labelledPolicy(mount) ?? 'any') !== 'any';
  return pinsByDefault === true || volumeMounts(spec?.task).some(isBinding);
}

function validatePolicy(spec: ServiceSpec, mount: Mount): void {
  const label = mount.volumeOptions?.labels[VOLUME_POLICY_LABEL];
  if (label === undefined) return;
  const refuse = (reason: string) => {
    const setting = `${VOLUME_POLICY_LABEL}=${abbreviate(label, SHOWN_LENGTH)}`;
    const message = `invalid mount of ${mount.target}: ${setting} ${reason}`;
    return new SwarmError('SWM_INVALID_ARGUMENT', message);
  };
  const policy = labelledPolicy(mount);
  if (!policy) throw refuse('must be pin, prefer or any');
  if (policy !== 'any' && stableName(mount, firstTask({ id: 'id', spec })) === undefined) {
    throw refuse('requires a volume name that does not depend on the task ID or the node');
  }
}

function containerLabels({ task }: ServiceSpec): Readonly<Record<string, string>> | undefined {
  return task?.runtime?.$case === 'container' ? task.runtime.container.labels : undefined;
}
