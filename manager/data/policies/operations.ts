import type { PolicyKind } from '../../../common/api/data/volume-policies.ts';
import { failedPrecondition, invalid, SwarmError } from '../../../common/base/errors.ts';
import {
  formatPolicyLabels,
  hasHooks,
  hasSnapshotOptions,
  parsePolicyLabels,
  requireKnownLabel,
} from '../../../common/data/backups/policy.ts';
import {
  POLICY_KINDS,
  POLICY_LABELS,
  policyKindOf,
} from '../../../common/data/backups/policy-labels.ts';
import { WRITERS_LABEL } from '../../../common/data/volume-policy.ts';
import { isVolumeName } from '../../../common/docker/containers/volume-name.ts';
import { BACKUP_LIMITS } from '../../../common/limits/backups.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Empty } from '../../../proto/gen/swarm/control.ts';
import {
  type ProtectionSpec,
  SnapshotPolicy,
  type UpdateVolumePoliciesRequest,
  VolumeProtection,
} from '../../../proto/gen/swarm/protection.ts';
import { admitFeatures, requireLevel } from '../../admission/feature-gate.ts';
import { PER_NODE_BACKUPS } from '../../admission/features.ts';
import { requirePinned, requirePlain, requireTarget } from '../../admission/protection/volume.ts';
import { type ControlContext, writeOnce } from '../../admission/write.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { isPerNodeVolume } from '../../model/volumes/copies/per-node.ts';
import {
  nonEmptyPolicies,
  PROTECTION_FEATURE_LEVEL,
  policiesOf,
  putProtection,
} from '../../model/volumes/copies/protection.ts';
import {
  homeCopies,
  membersOf,
  usersOf,
  writersOf,
} from '../../model/volumes/copies/snapshot-group.ts';
import { hasStamps } from '../../model/volumes/copy-state.ts';
import {
  firstTask,
  serviceVolumes,
  stableName,
  volumeMounts,
} from '../../model/volumes/local-volumes.ts';
import { severalCopies } from '../../model/volumes/obstacles.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { declarationsFor, volumeUses } from './declared.ts';
import { reconcileRecord } from './keeper.ts';

const POLICIES = {
  name: 'a standby or backup policy',
  level: PROTECTION_FEATURE_LEVEL,
  scope: 'managers',
} as const;

/** Changes single settings of the policies in effect, or ends policies. */
export async function updateVolumePolicies(
  context: ControlContext,
  request: UpdateVolumePoliciesRequest,
): Promise<Empty> {
  const { volume } = request;
  const { [POLICY_LABELS.mayShrink]: shrinkText, ...labels } = request.labels;
  const { changed: named, removed } = kindsOf(request);
  const changed = named.filter((kind) =>
    Object.keys(labels).some((key) => policyKindOf(key) === kind),
  );
  const shrinking = parsePolicyLabels(shrinkText ? { [POLICY_LABELS.mayShrink]: shrinkText } : {});
  await writeOnce(context, (tx) => {
    requireLevel(tx, POLICIES);
    const stored = tx.get('protection', volume);
    if (!stored && homeCopies(tx, volume).length === 0) throw unknownVolume(volume);
    const settings = Object.entries({
      ...formatPolicyLabels(policiesOf(stored)),
      ...labels,
      [POLICY_LABELS.mayShrink]: '',
    });
    const wanted = parsePolicyLabels(
      Object.fromEntries(
        settings.filter(
          ([key, value]) => value && changed.some((kind) => kind === policyKindOf(key)),
        ),
      ),
    );
    if (nonEmptyPolicies(wanted)) requireProtectable(tx, volume, wanted);
    else if (shrinking.snapshot?.mayShrink) requireProtectable(tx, volume, shrinking);
    for (const kind of [...removed, ...changed]) assign(tx, volume, kind, wanted);
    const mayShrink =
      shrinkText === undefined
        ? changed.includes('snapshot') && stored?.assigned?.snapshot?.mayShrink
        : shrinking.snapshot?.mayShrink;
    if (mayShrink) setMayShrink(tx, volume);
    else if (shrinkText !== undefined) unsetMayShrink(tx, volume);
    for (const member of membersOf(tx, volume)) reconcileRecord(tx, member);
    return volume;
  });
  return {};
}

function kindsOf({
  volume,
  labels,
  remove,
}: UpdateVolumePoliciesRequest): Record<'changed' | 'removed', PolicyKind[]> {
  if (!isVolumeName(volume))
    throw invalid(
      `invalid volume name: ${JSON.stringify(volume)}`,
      'Give its name without a node. A bind source can have no policy.',
    );
  const keys = Object.keys(labels);
  if (keys.includes(WRITERS_LABEL))
    throw invalid(
      `the label ${WRITERS_LABEL} belongs on the mounts of services`,
      'Update the services, or run "swarmctl volume update --writers many".',
    );
  for (const key of keys) requireKnownLabel(key);
  const changed = POLICY_KINDS.filter((kind) => keys.some((key) => policyKindOf(key) === kind));
  const removed = POLICY_KINDS.filter((kind) => remove.includes(kind));
  if (removed.length < new Set(remove).size)
    throw invalid(`the policies to remove must be among ${POLICY_KINDS.join(', ')}`);
  const both = changed.find((kind) => removed.includes(kind));
  if (both) throw invalid(`the ${both} policy is both set and removed`);
  if (changed.length + removed.length === 0) throw invalid('the update changes no policy');
  return { changed, removed };
}

/** A group has one standby and one backup policy, whichever member a request names. */
function assign(tx: WriteTx, volume: string, kind: PolicyKind, wanted: ProtectionSpec): void {
  const members = kind === 'snapshot' ? [volume] : membersOf(tx, volume);
  const records = members.map(
    (id) => tx.get('protection', id) ?? VolumeProtection.fromPartial({ id }),
  );
  const declaration = declarationsFor(tx, members).find(({ policies }) => policies[kind]);
  if (declaration && !wanted[kind] && !records.some(({ assigned }) => assigned?.[kind])) {
    throw failedPrecondition(
      `service ${nameOf(declaration.service.spec)} declares the ${kind} policy, on volume ${declaration.volume}`,
      `Remove x-${kind} from its Compose file, or the labels from its mount.`,
    );
  }
  for (const record of records) {
    const policy = record.id === volume || record.assigned?.[kind] ? wanted[kind] : undefined;
    if (!policy && !record.meta) continue;
    putProtection(tx, {
      ...record,
      assigned: nonEmptyPolicies({ ...record.assigned, [kind]: policy }),
      // Ends a policy that outlived its service. `reconcileRecord` restores any other.
      declared: nonEmptyPolicies({ ...record.declared, [kind]: undefined }),
    });
  }
}

function requireProtectable(
  tx: WriteTx,
  volume: string,
  { standby, backup, snapshot }: ProtectionSpec,
): void {
  const copies = homeCopies(tx, volume);
  const [home] = copies;
  if (!home) throw unknownVolume(volume);
  const isPerNode = !standby && isPerNodeVolume(tx, volume);
  if (standby || backup) requirePinnedUsers(tx, volume, isPerNode);
  if (isPerNode) {
    requireLevel(tx, PER_NODE_BACKUPS);
    raiseRequiredLevel(tx, PER_NODE_BACKUPS.level);
  } else if (copies.length > 1) throw failedPrecondition(severalCopies(tx, volume, copies).text);
  if (!hasStamps(tx, home.nodeId))
    throw failedPrecondition(
      `node ${nodeName(tx, home.nodeId)} cannot take snapshots`,
      'Upgrade swarmd on that node.',
    );
  requirePlain(tx, volume);
  if (backup) requireTarget(tx, backup.target);
  checkLimit(BACKUP_LIMITS.groupVolumes, `volume ${volume}`, membersOf(tx, volume).length);
  if (!tx.get('protection', volume))
    checkLimit(BACKUP_LIMITS.protectedVolumes, 'volumes', tx.count('protection') + 1);
  if (!snapshot || !hasHooks(snapshot)) return;
  const users = [...new Set(tx.find('claim', { volume }).flatMap((claim) => usersOf(tx, claim)))];
  if (users.length === 0)
    throw failedPrecondition(
      `hooks run in a service's task, and no service has used volume ${volume}`,
      'Start the service, then set them with "swarmctl volume update".',
    );
  if (snapshot.service ? users.includes(snapshot.service) : writersOf(tx, home).length === 1)
    return;
  throw failedPrecondition(
    snapshot.service
      ? `service ${snapshot.service} does not mount volume ${volume}`
      : `volume ${volume} has no single writer to run the hooks`,
    `Set --snapshot-service to ${users.join(' or ')}.`,
  );
}

/** Global services and the policy `any` leave no owners, so only the specs show them. */
function requirePinnedUsers(tx: ReadTx, name: string, isPerNode: boolean): void {
  for (const { service, volume } of volumeUses(tx, name)) requirePinned(service, name, volume);
  for (const service of tx.all('service')) {
    if (isPerNode && isGlobal(service)) continue;
    const mounts = volumeMounts(service.spec?.task);
    if (!mounts.some((mount) => stableName(mount, firstTask(service)) === name)) continue;
    requirePinned(
      service,
      name,
      serviceVolumes(service).find((one) => one.name === name),
    );
  }
}

function unknownVolume(volume: string): SwarmError {
  return new SwarmError('SWM_NOT_FOUND', `no node has reported a volume named ${volume}`, {
    hint: 'List the volumes with "swarmctl volume ls --cluster". Nodes before 0.3.0 report none.',
  });
}

/** `may-shrink` is assigned by itself, so that the snapshot options of a stack keep applying. */
function setMayShrink(tx: WriteTx, volume: string): void {
  const before = tx.get('protection', volume);
  const snapshot = SnapshotPolicy.fromPartial({ ...before?.assigned?.snapshot, mayShrink: true });
  const after = {
    ...(before ?? VolumeProtection.fromPartial({ id: volume })),
    assigned: nonEmptyPolicies({ ...before?.assigned, snapshot }),
  };
  admitFeatures(tx, 'protection', { before, after });
  putProtection(tx, after);
}

/** Also ends a declaration that outlived its service. */
function unsetMayShrink(tx: WriteTx, volume: string): void {
  const declaration = declarationsFor(tx, [volume]).find(
    ({ policies }) => policies.snapshot?.mayShrink,
  );
  if (declaration) {
    throw failedPrecondition(
      `service ${nameOf(declaration.service.spec)} declares that volume ${volume} may shrink`,
      `Remove may_shrink from its x-snapshot, or the label ${POLICY_LABELS.mayShrink} from its mount.`,
    );
  }
  const stored = tx.get('protection', volume);
  if (!stored) return;
  putProtection(tx, {
    ...stored,
    assigned: withoutMayShrink(stored.assigned),
    declared: withoutMayShrink(stored.declared),
  });
}

function withoutMayShrink(policies: ProtectionSpec | undefined): ProtectionSpec | undefined {
  const snapshot = policies?.snapshot && { ...policies.snapshot, mayShrink: undefined };
  return nonEmptyPolicies({
    ...policies,
    snapshot: hasSnapshotOptions(snapshot) ? snapshot : undefined,
  });
}
