// `volume update`, and the options that it shares with `volume create`.
import { type Command, Option } from 'commander';
import type { PolicyKind } from '../../../common/api/data/volume-policies.ts';
import {
  VOLUME_POLICIES_UPDATE_PATH,
  type VolumePoliciesUpdate,
  type VolumeProtectionObject,
} from '../../../common/api/data/volume-policies.ts';
import {
  POLICY_LABELS as LABELS,
  POLICY_KINDS,
} from '../../../common/data/backups/policy-labels.ts';
import { WRITERS } from '../../../common/data/volume-policy.ts';
import { CliError } from '../../base/cli-error.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { type Context, forEachName, print } from '../../output/context.ts';

/** `false` is the value of a `--no-` option. */
export type PolicyFlags = Readonly<Record<string, unknown>>;

type Row = readonly [label: string, flags: string, description: string];

const OPTIONS: readonly Row[] = [
  [
    LABELS.standby,
    '--standby <interval>',
    'keep a standby copy on another node, updated this often',
  ],
  [LABELS.backup, '--backup <target>', 'back up to this target'],
  [LABELS.schedule, '--backup-schedule <cron>', 'when to back up (default: only on request)'],
  [LABELS.timezone, '--backup-timezone <zone>', 'time zone of the schedule (default: UTC)'],
  [LABELS.keep, '--backup-keep <rules>', 'backups to keep, as in daily=7,weekly=4 (default: all)'],
  [
    LABELS.maxPause,
    '--snapshot-max-pause <duration>',
    'how long a snapshot may pause the writers (default: 5s)',
  ],
  [
    LABELS.mayShrink,
    '--snapshot-may-shrink',
    'losing most of its files is normal, as for a queue: keep no full copy, and raise no alert',
  ],
];

/** Not for `volume create`: a new volume has no service to run hooks. */
const HOOK_OPTIONS: readonly Row[] = [
  [LABELS.before, '--snapshot-before <command>', 'hook to run in the task before a snapshot'],
  [LABELS.after, '--snapshot-after <command>', 'hook to run in the task after a snapshot'],
  [
    LABELS.service,
    '--snapshot-service <service>',
    'service that runs the hooks (default: the only writer)',
  ],
  [LABELS.timeout, '--snapshot-timeout <duration>', 'timeout of each hook (default: 5m)'],
];

export function register(volume: Command, context: Context): void {
  const command = volume
    .command('update')
    .description('Change the standby copies, backups and writers of volumes')
    .argument('<volume...>', 'name of a volume on any node');
  refuseFlag(command, '--availability <value>', 'it is for CSI plugins');
  addPolicyOptions(command, [...OPTIONS, ...HOOK_OPTIONS])
    .addOption(
      new Option(
        '--writers <count>',
        "how many tasks may write it at a time; many is for files such as uploads, not for a database's directory",
      ).choices(WRITERS),
    )
    .option('--no-standby', 'end the standby policy, and remove the standby copy')
    .option('--no-backup', 'end the backup policy; existing backups stay')
    .option(
      '--no-snapshot-may-shrink',
      'keep the last full copy again when the volume loses most of its files',
    )
    .option('--no-snapshot', 'reset the snapshot options')
    .action((names: string[], flags: PolicyFlags) => {
      const Labels = policyLabels(flags);
      const Remove = POLICY_KINDS.filter((kind) => flags[kind] === false);
      const writers = WRITERS.find((one) => one === flags['writers']);
      const changesPolicies = Object.keys(Labels).length + Remove.length > 0;
      if (!changesPolicies && !writers)
        throw new CliError('nothing to update: give an option such as --standby or --backup');
      return forEachName(context, names, async (Volume) => {
        if (writers) await (await import('./writers.ts')).updateWriters(context, Volume, writers);
        if (changesPolicies) await updatePolicies(context, { Volume, Labels, Remove });
        print(context, Volume);
      });
    });
}

export function addPolicyOptions(command: Command, rows = OPTIONS): Command {
  for (const [, flags, description] of rows) command.option(flags, description);
  return command;
}

export function policyLabels(flags: PolicyFlags): Record<string, string> {
  // An unset shell variable must not end a policy.
  const empty = POLICY_KINDS.find((kind) => flags[kind] === '');
  if (empty)
    throw new CliError(`--${empty} is empty: to end the policy, use "volume update --no-${empty}"`);
  const given = [...OPTIONS, ...HOOK_OPTIONS].flatMap(([label, syntax]) => {
    const value = flags[new Option(syntax).attributeName()];
    // `--no-backup` and `--no-standby` end a policy, and set no label.
    const isSet = typeof value === (label === LABELS.mayShrink ? 'boolean' : 'string');
    return isSet ? [[label, `${value}`]] : [];
  });
  return Object.fromEntries(given);
}

export async function updatePolicies(context: Context, body: VolumePoliciesUpdate): Promise<void> {
  const { Group, Standby, Backup, Snapshot } = await context.api.post<VolumeProtectionObject>(
    VOLUME_POLICIES_UPDATE_PATH,
    { body },
  );
  const others = Group.filter((name) => name !== body.Volume);
  if (others.length > 0)
    context.err.write(
      `This also applies to the volumes that are snapshotted with it: ${others.join(', ')}.\n`,
    );
  if (Backup && !Backup.Schedule && LABELS.backup in body.Labels)
    context.err.write('Without --backup-schedule, only "swarmctl backup run" makes backups.\n');
  const inEffect: Record<PolicyKind, unknown> = {
    standby: Standby?.Every,
    backup: Backup,
    snapshot: Snapshot,
  };
  for (const kind of body.Remove.filter((one) => inEffect[one]))
    context.err.write(`The ${kind} policy that its service declares applies again.\n`);
}
