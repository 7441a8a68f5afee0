// Validates the standby and backup policies in a service's mounts.

import { invalid } from '../../../common/base/errors.ts';
import { closestWord } from '../../../common/base/spelling.ts';
import { hasSnapshotOptions, parsePolicyLabels } from '../../../common/data/backups/policy.ts';
import {
  hasPolicyLabels,
  type Labels,
  onlyPolicyLabels,
  POLICY_KINDS,
  POLICY_LABELS,
} from '../../../common/data/backups/policy-labels.ts';
import { WRITERS_LABEL } from '../../../common/data/volume-policy.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { BACKUP_LIMITS } from '../../../common/limits/backups.ts';
import { isReservedLabel } from '../../../common/workloads/labels/table.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { Mount_MountType, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { containerOf, nameOf } from '../../model/specs/specs.ts';
import {
  declaresPolicies,
  policyMounts,
  slotDeclarations,
  slotNumbers,
  volumeOfMount,
} from '../../model/volumes/copies/declared-policies.ts';
import { perNodeName } from '../../model/volumes/copies/per-node.ts';
import { snapshotGroup } from '../../model/volumes/copies/snapshot-group.ts';
import { dataMounts, firstTask, volumeMounts } from '../../model/volumes/local-volumes.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { about } from '../about.ts';
import { amountOver, attempt, type Violations, violation } from '../violations.ts';
import { conflictViolations, foreignVolumeViolations } from './groups.ts';
import { isPlainVolume, requirePinned, requirePlain, requireTarget } from './volume.ts';

export function* policyLabelViolations(spec: ServiceSpec): Violations {
  const { labels, mounts = [] } = containerOf(spec) ?? {};
  for (const key of Object.keys(onlyPolicyLabels({ ...spec.annotations?.labels, ...labels }))) {
    yield violation(
      invalid(
        `the label ${key} belongs on a mount`,
        'Set it with volume-label=, or on the volume in a Compose file.',
      ),
    );
  }
  for (const { type, target, volumeOptions } of mounts) {
    if (!hasPolicyLabels(volumeOptions?.labels)) continue;
    yield* attempt(() =>
      about(`mount of ${target}`, () => validateLabels(type, volumeOptions?.labels)),
    );
  }
}

/** `stacks` are those of a deployer. `service` has its volume defaults. */
export function* protectionViolations(
  tx: ReadTx,
  service: Service,
  stacks: readonly string[] | undefined,
): Violations {
  if (stacks) yield* foreignVolumeViolations(tx, service, stacks);
  for (const {
    mount,
    policies: { standby, backup },
  } of policyMounts(service.spec)) {
    const volume = volumeOfMount(service, mount, firstTask(service).slot);
    const name = volume?.name ?? (mount.source || `at ${mount.target}`);
    yield* attempt(() => requirePlain(tx, name, mount));
    const needsPin = standby || (!perNodeName(service, mount) && (backup || !volume));
    if (needsPin) yield* attempt(() => requirePinned(service, name, volume));
    if (backup) yield* attempt(() => requireTarget(tx, backup.target));
  }
  if (declaresPolicies(service)) {
    const others = [...tx.all('service')].filter(({ id }) => id !== service.id);
    const count = [service, ...others].reduce((sum, one) => sum + declaredVolumeCount(one), 0);
    yield* amountOver(BACKUP_LIMITS.protectedVolumes, 'Mounts, with the other services', count);
  } else if (tx.count('protection') === 0) return;
  // A deploy writes a stack's services one by one, so its plan compares those.
  const stack = stackOf('service', service);
  yield* conflictViolations(
    tx,
    service,
    (other) => other === service || !stack || stackOf('service', other) !== stack,
  );
}

export function* protectionWarnings(tx: ReadTx, spec: ServiceSpec): Iterable<string> {
  for (const { volumeOptions } of volumeMounts(spec.task)) {
    for (const key of Object.keys(volumeOptions?.labels ?? {}).filter(isReservedLabel)) {
      const closest = closestWord(key, [...Object.values(POLICY_LABELS), WRITERS_LABEL]);
      if (closest && closest !== key) yield `The label ${key} is ignored: did you mean ${closest}?`;
    }
  }
  const [stored] = declaresPolicies({ spec }) ? tx.find('service', { name: nameOf(spec) }) : [];
  if (!stored) return;
  const service = { ...stored, spec };
  const { slot } = firstTask(service);
  for (const { volume, policies } of slotDeclarations(service, slot)) {
    if (policies.backup && !policies.backup.schedule)
      yield `The backup policy of volume ${volume} has no schedule: only "swarmctl backup run" makes backups`;
    for (const kind of POLICY_KINDS.filter((one) => policies[one])) {
      const members = (kind !== 'snapshot' && snapshotGroup(tx, volume)?.volumes) || [volume];
      const assigned = members.flatMap((name) => tx.get('protection', name)?.assigned ?? []);
      if (assigned.some((one) => (kind === 'snapshot' ? hasSnapshotOptions(one[kind]) : one[kind])))
        yield `The ${kind} policy of volume ${volume} is overridden: to apply it, run "swarmctl volume update ${volume}" with --no-${kind}`;
    }
  }
  for (const mount of dataMounts(spec.task)) {
    const { name = mount.source, policy } = volumeOfMount(service, mount, slot) ?? {};
    if (policy === 'pin' && (isBindName(name) || !isPlainVolume(tx, name, mount)))
      yield `Standby copies and backups leave out ${describeData(name)}, although the service is pinned to it: use a plain local volume`;
  }
}

function validateLabels(type: Mount_MountType, labels: Labels = {}): void {
  if (type !== Mount_MountType.VOLUME)
    throw invalid('only a volume can have a standby or backup policy');
  if (POLICY_LABELS.service in labels)
    throw invalid(
      `a mount cannot have the label ${POLICY_LABELS.service}`,
      'Set the hooks on the mount of the service that runs them.',
    );
  parsePolicyLabels(labels);
}

function declaredVolumeCount(service: Service): number {
  if (!declaresPolicies(service)) return 0;
  const slots = slotNumbers(service, BACKUP_LIMITS.protectedVolumes.max + 1).length;
  return policyMounts(service.spec).reduce(
    (sum, { mount: { source } }) => sum + (source === '' || source.includes('{{') ? slots : 1),
    0,
  );
}
