import type { LostVolume, PlannedVolume, RecoveryPlan } from '../../../common/api/data/recovery.ts';
import { plural } from '../../../common/base/text.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { ago, labelsText } from '../../output/human.ts';
import { escapeLine } from '../../output/text-output.ts';

export function planLines(plan: RecoveryPlan, now: number): string[] {
  const backup = ({ BackupID, TakenAt }: Pick<RecoveryPlan, 'BackupID' | 'TakenAt'>) =>
    `backup ${BackupID.slice(0, 8)} of ${TakenAt.replace(/\.\d+/, '')} (${ago(TakenAt, now).toLowerCase()})`;
  // A daemon of 0.3.0 sends neither these nor notes.
  const { EmptyVolumes = [], Registries = [] } = plan;
  const counts = Object.entries({ ...plan.Objects, image: plan.Images })
    .filter(([, count]) => count > 0)
    .map(([kind, count]) => plural(count, kind));
  return [
    ...section(`This node becomes the manager of a new swarm, from cluster ${plan.ClusterID}`, [
      backup(plan),
      counts.join(', ') || 'no services',
    ]),
    ...section(
      'Former nodes, which are dropped with their labels',
      plan.Nodes.map(({ Hostname, Role, Labels }) =>
        `${Hostname} (${Role}) ${labelsText(Labels)}`.trim(),
      ),
    ),
    ...section(
      'Volumes to restore',
      plan.Volumes.map(
        (one) => `${volumeName(one)}: ${humanSize(one.Bytes)} from ${one.Target}, ${backup(one)}`,
      ),
    ),
    ...section(
      'NOT restored; their services wait until you restore them or run "swarmctl volume release NAME"',
      plan.LostVolumes.map(lossLine),
    ),
    ...section('NOT restored; their services start WITHOUT this data', EmptyVolumes.map(lossLine)),
    ...section(
      'Images that are not in the backup; their services start only if the registry has them',
      Registries.map(({ Registry, Images }) => `${Registry}: ${Images.join(', ')}`),
    ),
    ...section(
      'Waiting for a suitable node',
      plan.Constraints.map((one) => `${one.Subject} needs ${one.Constraint}: ${one.Remedy}`),
    ),
    ...section('Warnings', [
      ...plan.Volumes.flatMap((one) =>
        (one.Notes ?? []).map((note) => `volume ${volumeName(one)}: ${note}`),
      ),
      ...plan.Warnings,
      ...(plan.Objects['user']
        ? ['credentials that were revoked since the backup are valid again']
        : []),
    ]),
  ];
}

export function lossLine({ Name, Reason, Services }: LostVolume): string {
  return `${Name} (${Services.join(', ') || 'unused'}): ${Reason}`;
}

function volumeName({ Name, Node }: PlannedVolume): string {
  return Node ? `${Name} of ${Node}` : Name;
}

export function section(title: string, items: readonly string[]): string[] {
  if (items.length === 0) return [];
  return [`${title}:`, ...items.map((item) => `  - ${item}`)].map(escapeLine);
}
