import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { MANY_WRITERS, VOLUME_POLICY_LABEL } from '../../../../common/data/volume-policy.ts';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { Mount, ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../../proto/gen/swarm/types.ts';
import { configOf } from '../../../model/services/update-config.ts';
import { replicasOf } from '../../../model/specs/modes.ts';
import { containerOf, nameOf } from '../../../model/specs/specs.ts';
import {
  dataMounts,
  firstTask,
  labelledPolicy,
  servicePolicy,
  serviceVolumes,
  stableName,
  stopFirstVolume,
  volumeMounts,
} from '../../../model/volumes/local-volumes.ts';
import { locateVolumes, otherWriters } from '../../../model/volumes/locate-volume.ts';
import { manyWritersRemedy } from '../../../model/volumes/many-writers.ts';
import { describeData } from '../../../model/volumes/obstacles.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx } from '../../../store/types.ts';
import { attempt, type Violations } from '../../violations.ts';

const SHOWN_LENGTH = 80;

export function* volumePolicyViolations(spec: ServiceSpec): Violations {
  for (const mount of volumeMounts(spec.task)) yield* attempt(() => validatePolicy(spec, mount));
}

export function* volumePolicyWarnings(tx: ReadTx, spec: ServiceSpec): Iterable<string> {
  const labels = spec.annotations?.labels;
  const hasBinds = dataMounts(spec.task).some(({ source }) => isBindName(source));
  const applies = hasBinds || spec.autoscale || labels?.[STACK_LABEL];
  const label = labels?.[VOLUME_POLICY_LABEL];
  if (applies && label !== undefined && !servicePolicy({ spec })) {
    yield `The label ${VOLUME_POLICY_LABEL}=${abbreviate(label, SHOWN_LENGTH)} is ignored: it must be pin, prefer or any`;
  }
  const misplaced = [applies ? undefined : labels, containerOf(spec)?.labels];
  if (misplaced.some((each) => each?.[VOLUME_POLICY_LABEL] !== undefined)) {
    yield `The label ${VOLUME_POLICY_LABEL} is ignored here: set it on the mount, with volume-label=`;
  }
  const [stored] = tx.find('service', { name: nameOf(spec) });
  if (!stored) return;
  const service = { ...stored, spec };
  const startsFirst = [spec.update, spec.rollback].some((one) => one?.order === Order.START_FIRST);
  const exclusive = startsFirst && stopFirstVolume(service);
  if (exclusive) {
    const { name, target } = exclusive;
    const data = target ? `the volume at ${target}` : describeData(name);
    yield `The order start-first is ignored: two tasks would write to ${data}. ${manyWritersRemedy(service, exclusive)}`;
  }
  for (const volume of serviceVolumes(service)) {
    if (volume.policy !== 'pin' || !volume.isPerNode) continue;
    yield `Only slot 1 is sure to have the data of ${describeData(volume.name)}: slots on other nodes get copies of their own, which start empty. ${manyWritersRemedy(service, volume)}`;
  }
  yield* surgeWarnings(service);
  yield* secondWriterWarnings(tx, service);
}

function* surgeWarnings(service: Service): Iterable<string> {
  const { spec } = service;
  const limit = spec?.task?.placement?.maxReplicas ?? 0;
  const volume = serviceVolumes(service).find(({ hasManyWriters }) => hasManyWriters);
  const isFull = limit > 0 && (spec?.autoscale?.max ?? replicasOf(spec) ?? 0) >= limit;
  if (volume && isFull && configOf(service).order === Order.START_FIRST)
    yield `Updates stop the old task first: max_replicas_per_node leaves no place for a new one on the node of volume ${volume.name}. Remove or raise that limit`;
}

/** Only a stack's file shows that two writers are intended: otherwise one may be the other's old name. */
function* secondWriterWarnings(tx: ReadTx, service: Service): Iterable<string> {
  const isPlannedWith = (other: Service) =>
    service.stackStamp && stackOf('service', other) === stackOf('service', service);
  for (const located of locateVolumes(tx, firstTask(service))) {
    const { name, hasManyWriters } = located.volume;
    const agrees = (other: Service) =>
      hasManyWriters &&
      serviceVolumes(other).some((one) => one.name === name && one.hasManyWriters);
    const other = otherWriters(tx, service, located).find(
      (one) => !isPlannedWith(one) && !agrees(one),
    );
    if (!other) continue;
    yield `Service ${other.spec?.annotations?.name} also writes to ${describeData(name)}. Two writers can corrupt a database: if this service replaces it, remove it. To share it, ${isBindName(name) ? 'copy the files to a named volume, and mount that' : 'mount it'} in both with ${MANY_WRITERS}`;
  }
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
    return invalid(message);
  };
  const policy = labelledPolicy(mount);
  if (!policy) throw refuse('must be pin, prefer or any');
  if (policy !== 'any' && stableName(mount, firstTask({ id: 'id', spec })) === undefined) {
    throw refuse('requires a volume name that does not depend on the task ID or the node');
  }
}
