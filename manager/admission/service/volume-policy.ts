import { abbreviate } from '../../../common/abbreviate.ts';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/docker/volume-policy.ts';
import { SwarmError } from '../../../common/errors.ts';
import { isBindName } from '../../../common/volume-stamp.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { Mount, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../proto/gen/swarm/types.ts';
import { containerOf, nameOf } from '../../model/specs.ts';
import {
  dataMounts,
  firstTask,
  labelledPolicy,
  mustStopFirst,
  servicePolicy,
  serviceVolumes,
  stableName,
  volumeMounts,
} from '../../model/volumes/local-volumes.ts';
import { locateVolumes, otherWriters } from '../../model/volumes/locate-volume.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { attempt, type Violations } from '../violations.ts';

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
  if (startsFirst && mustStopFirst(service)) {
    const isNamed = serviceVolumes(service).some(
      ({ name, policy, target }) => policy === 'pin' && !target && !isBindName(name),
    );
    yield isNamed
      ? `The order start-first is ignored: two tasks would write to the same pinned volume. To allow that, mount it with volume-label=${VOLUME_POLICY_LABEL}=prefer`
      : `Updates stop the old task first while a bind, anonymous or image volume keeps data on a node's disk. If that data is disposable, label the service ${VOLUME_POLICY_LABEL}=any`;
  }
  for (const { name, policy, isPerNode } of serviceVolumes(service)) {
    if (policy !== 'pin' || !isPerNode) continue;
    yield `Only slot 1 is sure to have the data of ${describeData(name)}: slots on other nodes get copies of their own, which start empty`;
  }
  yield* secondWriterWarnings(tx, service);
}

/** Only a stack's file shows that two writers are intended: otherwise one may be the other's old name. */
function* secondWriterWarnings(tx: ReadTx, service: Service): Iterable<string> {
  const isPlannedWith = (other: Service) =>
    service.stackStamp && stackOf('service', other) === stackOf('service', service);
  for (const located of locateVolumes(tx, firstTask(service))) {
    const other = otherWriters(tx, service, located).find((one) => !isPlannedWith(one));
    if (!other) continue;
    yield `Service ${other.spec?.annotations?.name} also writes to ${describeData(located.volume.name)}. Two writers can corrupt a database: if this service replaces it, remove it`;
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
    return new SwarmError('SWM_INVALID_ARGUMENT', message);
  };
  const policy = labelledPolicy(mount);
  if (!policy) throw refuse('must be pin, prefer or any');
  if (policy !== 'any' && stableName(mount, firstTask({ id: 'id', spec })) === undefined) {
    throw refuse('requires a volume name that does not depend on the task ID or the node');
  }
}
