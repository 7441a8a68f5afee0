// Describes what a restore will do.

import type { BackupObject, RestorePlan } from '../../../common/api/data/backups.ts';
import { shortBackupId } from '../../../common/data/backups/text.ts';
import { type Context, print } from '../../output/context.ts';
import { ago } from '../../output/human.ts';
import { slotName } from '../follow/slots.ts';

/** `node` is the one that the user named. */
export function printVolumePlan(
  context: Context,
  plan: RestorePlan,
  node: string | undefined,
): void {
  const backup = plan.Backups[0] as BackupObject;
  const names = plan.Backups.map(({ Volume }) => Volume).join(', ');
  const copy = backup.Node ? ` on ${node ?? 'its node'}` : '';
  const origin = backup.Node ? ` It was taken on ${backup.Node}.` : '';
  print(
    context,
    `This replaces ${names}${copy} with the backup ${timeAndTarget(backup)}.${origin}`,
  );
  if (backup.OtherCluster) print(context, 'That backup is from another cluster.');
  printEffects(context, plan);
}

export function printStackPlan(context: Context, plan: RestorePlan, stack: string): void {
  print(context, `This replaces the volumes of stack ${stack}:`);
  for (const backup of plan.Backups) {
    const name = backup.Node ? `${backup.Node}/${backup.Volume}` : backup.Volume;
    print(context, `  ${name} with backup ${shortBackupId(backup.ID)} ${timeAndTarget(backup)}`);
  }
  if (plan.Backups.some(({ OtherCluster }) => OtherCluster))
    print(context, 'It uses backups from another cluster.');
  printEffects(context, plan);
}

function printEffects(context: Context, { Slots }: RestorePlan): void {
  if (Slots.length > 0) print(context, `It restarts ${Slots.map(slotName).join(', ')}.`);
  print(context, 'The replaced data is kept.');
}

function timeAndTarget({ CreatedAt, Target }: BackupObject): string {
  return `of ${CreatedAt.replace(/\.\d+/, '')} (${ago(CreatedAt, Date.now()).toLowerCase()}) from ${Target}`;
}
