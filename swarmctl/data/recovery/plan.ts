import type { RecoveryPlan } from '../../../common/docker/api-recovery.ts';
import { humanSize } from '../../../common/docker/units.ts';
import { plural } from '../../../common/text.ts';
import { ago, labelsText } from '../../output/human.ts';
import { escapeLine } from '../../output/text-output.ts';

export function planLines(plan: RecoveryPlan, now: number): string[] {
  const backup = ({ BackupID, TakenAt }: Pick<RecoveryPlan, 'BackupID' | 'TakenAt'>) =>
    `backup ${BackupID.slice(0, 8)} of ${TakenAt.replace(/\.\d+/, '')} (${ago(TakenAt, now).toLowerCase()})`;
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
        (one) => `${one.Name}: ${humanSize(one.Bytes)} from ${one.Target}, ${backup(one)}`,
      ),
    ),
    ...section(
      'NOT restored; their services wait until you restore them or run "swarmctl volume release NAME"',
      plan.LostVolumes.map(
        ({ Name, Reason, Services }) => `${Name} (${Services.join(', ') || 'unused'}): ${Reason}`,
      ),
    ),
    ...section(
      'Waiting for a suitable node',
      plan.Constraints.map((one) => `${one.Subject} needs ${one.Constraint}: ${one.Remedy}`),
    ),
    ...section('Warnings', [
      ...plan.Warnings,
      ...(plan.Objects['user']
        ? ['credentials that were revoked since the backup are valid again']
        : []),
    ]),
  ];
}

function section(title: string, items: readonly string[]): string[] {
  if (items.length === 0) return [];
  return [`${title}:`, ...items.map((item) => `  - ${item}`)].map(escapeLine);
}
