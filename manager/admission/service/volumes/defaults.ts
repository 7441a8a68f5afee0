// Fixes the default policy of each mount when a service gets it, so that scaling does not loosen it.

import { PRE_START_LABEL } from '../../../../common/api/stacks/stack.ts';
import { isBindName, STAMPS_FEATURE_LEVEL } from '../../../../common/data/volume-stamp.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  type Mount,
  Mount_MountType,
  type ServiceSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  MountDefault_Rule as Rule,
  type VolumeGroup,
} from '../../../../proto/gen/swarm/volumes.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { knownSpecs } from '../../../model/releases/facts.ts';
import { hasHostPorts, isGlobal, isJob, replicasOf } from '../../../model/specs/modes.ts';
import { CLAIMS_FEATURE_LEVEL } from '../../../model/volumes/claim-lifecycle.ts';
import { pinnedUsers } from '../../../model/volumes/copy-state.ts';
import { sidecarTargetsOf, slotTargetsOf } from '../../../model/volumes/learned-mounts.ts';
import {
  dataMounts,
  dataName,
  firstTask,
  hasOneSlot,
  labelledPolicy,
  manyWriterMounts,
  ruleOf,
  serviceVolumes,
  upgradedPolicy,
} from '../../../model/volumes/local-volumes.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx } from '../../../store/types.ts';

interface Write {
  readonly service: Service;
  /** Undefined for a new service. */
  readonly stored?: Service | undefined;
  /** From a stack's plan, which also knows the services that are written later. */
  readonly group?: VolumeGroup | undefined;
}

export function withVolumeDefaults(tx: ReadTx, write: Write): Service {
  const { stored, group } = write;
  const service = withPinsByDefault(tx, write);
  const isInStack = stackOf('service', service) !== undefined;
  const wanted = isGlobal(service) ? [] : dataMounts(service.spec?.task);
  if (wanted.length === 0 && !isInStack) return service;
  if (!supportsLevel(tx, STAMPS_FEATURE_LEVEL)) return service;

  // Former specs keep their rules for a rollback.
  const former = knownSpecs(stored);
  const previous = former.flatMap(({ task }) => dataMounts(task));
  const rules = new Map(previous.map(({ source }) => [source, ruleOf(service, source)]));
  for (const mount of wanted) {
    const decide = mount.type === Mount_MountType.BIND ? bindRule : volumeRule;
    rules.set(mount.source, decide(tx, { ...write, service }, mount));
  }
  const { name = '', labels = {} } = service.spec?.annotations ?? {};
  // A new pre-start job is stamped after admission; no client can give it the label.
  const stepOf = stored ? stored.stackStamp?.preStartOf : labels[PRE_START_LABEL];
  const volumeDefaults = {
    mounts: [...rules].flatMap(([source, rule]) => (rule === undefined ? [] : [{ source, rule }])),
    pinsSlotVolumes: stored ? (stored.volumeDefaults?.pinsSlotVolumes ?? false) : isInStack,
    slotTargets: isInStack ? slotTargetsOf(tx, stepOf || name) : [],
    sidecarTargets: isInStack ? sidecarTargetsOf(tx, [service.spec as ServiceSpec, ...former]) : [],
    group: group ?? stored?.volumeDefaults?.group,
  };
  return { ...service, volumeDefaults };
}

/** Turns the default `pin` on with a service's first named volume. Those of 0.1.0 keep `prefer`. */
function withPinsByDefault(tx: ReadTx, { service, stored }: Write): Service {
  const hasVolumes = (one: Service | undefined) =>
    one && serviceVolumes(one).some(({ name, target }) => !target && !isBindName(name));
  const isFirst = hasVolumes(service) && !hasVolumes(stored);
  const pinsByDefault = isFirst && supportsLevel(tx, CLAIMS_FEATURE_LEVEL);
  return pinsByDefault ? { ...service, pinsByDefault } : service;
}

/** Undefined for a copy per node. */
function volumeRule(tx: ReadTx, write: Write, mount: Mount): Rule | undefined {
  const { service, stored } = write;
  const rule = ruleOf(service, mount.source);
  const isNew = isNewMount(write, mount);
  if (!isNew && rule === undefined && !service.pinsByDefault) return undefined;
  if (labelledPolicy(mount) === 'prefer') return undefined;
  const wasSingle =
    stored !== undefined && hasOneSlot(stored) && (rule !== undefined || hasSlots(stored));
  // Slots that exist keep their copies, so only a service without several joins a shared one.
  const shares =
    rule === Rule.PIN_ALL ||
    ((isNew || wasSingle) &&
      (isJob(service) ||
        (!hasOneSlot(service) &&
          (isShared(tx, write, mount) || hasManyWritersElsewhere(tx, write, mount)))));
  if (shares) return needsSeveralNodes(service) ? Rule.PIN_FIRST : Rule.PIN_ALL;
  const pinsFirst =
    wasSingle || (isNew && (hasOneSlot(service) || hasPinnedData(tx, service, mount)));
  return pinsFirst ? Rule.PIN_FIRST : rule;
}

function bindRule(tx: ReadTx, write: Write, mount: Mount): Rule | undefined {
  const { service, stored } = write;
  const rule = ruleOf(service, mount.source);
  if (rule !== undefined) return rule;
  if (stored && !isNewMount(write, mount)) {
    if (stored.volumeDefaults?.pinsSlotVolumes && hasOneSlot(service) && hasSlots(service)) {
      return Rule.PIN_FIRST;
    }
    const wasPreferred =
      hasOneSlot(stored) && hasSlots(stored) && upgradedPolicy(stored) === 'prefer';
    return wasPreferred ? Rule.PREFER_FIRST : undefined;
  }
  if (stackOf('service', service) === undefined) {
    return hasOneSlot(service) ? Rule.PREFER_FIRST : undefined;
  }
  const task = firstTask(service);
  if (dataName(mount, task) !== dataName(mount, { ...task, slot: task.slot + 1 }))
    return Rule.PIN_ALL;
  return hasOneSlot(service) || hasPinnedData(tx, service, mount) ? Rule.PIN_FIRST : undefined;
}

function isNewMount({ stored }: Write, { source }: Mount): boolean {
  return knownSpecs(stored).every(
    (spec) => !dataMounts(spec?.task).some((mount) => mount.source === source),
  );
}

/** Another service of the stack is pinned to the volume, or is going to be. */
function isShared(tx: ReadTx, { service, group }: Write, { source }: Mount): boolean {
  if (group) return group.shared.includes(source);
  const stack = stackOf('service', service);
  return (stack === undefined ? [] : tx.find('service', { stack }))
    .filter(({ id, stackStamp }) => id !== service.id && !stackStamp?.preStartOf)
    .flatMap(serviceVolumes)
    .some(({ name, policy }) => name === source && policy === 'pin');
}

function hasManyWritersElsewhere(tx: ReadTx, { service }: Write, { source }: Mount): boolean {
  return [...tx.all('service')].some(
    ({ id, spec, stackStamp }) =>
      id !== service.id &&
      !stackStamp?.preStartOf &&
      manyWriterMounts(spec?.task).some((mount) => mount.source === source),
  );
}

/** A scaled service that is renamed, or removed and created again, still needs its first slot's data. */
function hasPinnedData(tx: ReadTx, service: Service, mount: Mount): boolean {
  const volume = dataName(mount, firstTask(service)) ?? '';
  return tx
    .find('claim', { volume })
    .some((claim) => claim.owners.length > 0 && pinnedUsers(claim).length > 0);
}

function needsSeveralNodes(service: Service): boolean {
  const perNode = hasHostPorts(service)
    ? 1
    : service.spec?.task?.placement?.maxReplicas || Infinity;
  return (replicasOf(service.spec) ?? 0) > perNode;
}

function hasSlots({ spec }: Service): boolean {
  return replicasOf(spec) !== 0 || spec?.autoscale !== undefined;
}
