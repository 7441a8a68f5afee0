import { type Command, Option } from 'commander';
import { CRON_LABELS, OVERLAP_POLICIES } from '../../../common/formats/cron/labels.ts';

/** Each flag sets the label of the same name, which the manager validates. */
export type CronFlags = { [K in keyof typeof CRON_LABELS]?: string | boolean };

export function addCronFlags(command: Command): Command {
  return command
    .option('--schedule <expression>', 'cron expression of a job, e.g. "30 2 * * *" or @hourly')
    .option('--timezone <zone>', 'time zone of the schedule, e.g. Europe/Berlin (default: UTC)')
    .addOption(
      new Option(
        '--overlap <policy>',
        'what to do when a run is due before the last has finished; defaults to forbid',
      ).choices(OVERLAP_POLICIES),
    )
    .option('--catch-up <duration>', 'how late a missed run may still start (default: 1h)')
    .option('--timeout <duration>', 'stop a run after this time; 0 (the default) for no limit')
    .option('--history <n>', 'number of finished runs to keep, with their logs (default: 10)')
    .option('--suspend', 'skip scheduled runs; --suspend=false resumes them');
}

export function cronLabelsOf(flags: CronFlags): Record<string, string> {
  const entries = Object.entries(CRON_LABELS).flatMap(([flag, label]) => {
    const value = flags[flag as keyof CronFlags];
    return value === undefined ? [] : [[label, `${value}`]];
  });
  return Object.fromEntries(entries);
}
