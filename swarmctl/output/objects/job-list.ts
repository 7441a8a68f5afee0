import type { JobObject, JobRunObject } from '../../../common/api/workloads/jobs.ts';
import { isKnownTimeZone } from '../../../common/formats/cron/time-zone.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { ago } from '../human.ts';
import type { Column } from '../list.ts';

export const JOB_COLUMNS: readonly Column<JobObject>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => ID, hidden: true },
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  { key: 'Schedule', header: 'SCHEDULE', value: ({ Cron }) => Cron?.Schedule ?? '' },
  { key: 'Timezone', header: 'TIMEZONE', value: ({ Cron }) => Cron?.Timezone ?? '' },
  { key: 'NextRun', header: 'NEXT RUN', value: nextRunText },
  {
    key: 'LastRun',
    header: 'LAST RUN',
    value: (job) => {
      const started = lastRunOf(job)?.StartedAt;
      return started ? ago(started, Date.now()) : '';
    },
  },
  { key: 'State', header: 'STATE', value: (job) => lastRunOf(job)?.State ?? '' },
];

export function runColumns(job: JobObject): Column<JobRunObject>[] {
  const time = (text: string | undefined) => (text ? zonedTime(text, job) : '');
  const trigger = job.Cron ? 'manual' : '';
  return [
    { key: 'Run', header: 'RUN', value: (run) => `${run.Number ?? '-'}` },
    { key: 'Scheduled', header: 'SCHEDULED', value: (run) => time(run.ScheduledAt) || trigger },
    { key: 'Started', header: 'STARTED', value: (run) => time(run.StartedAt) },
    { key: 'Duration', header: 'DURATION', value: durationOf },
    { key: 'State', header: 'STATE', value: (run) => run.State },
    {
      key: 'Message',
      header: 'MESSAGE',
      value: ({ Message, Skipped }) =>
        Skipped && Skipped.Count > 1
          ? `${Message} (${Skipped.Count}${Skipped.Partial ? '+' : ''} runs, until ${time(Skipped.Until)})`
          : Message,
    },
  ];
}

export function lastRunOf({ Runs }: JobObject): JobRunObject | undefined {
  return Runs.find(({ State }) => State !== 'skipped');
}

export function nextRunText(job: JobObject): string {
  if (job.Cron?.Suspended) return 'suspended';
  return job.Cron?.NextRun ? zonedTime(job.Cron.NextRun, job) : (job.Cron?.Error ?? '');
}

/** In the job's time zone, with the offset that tells the two passes of a repeated hour apart. */
function zonedTime(time: string, { Cron }: JobObject): string {
  const timeZone = Cron && isKnownTimeZone(Cron.Timezone) ? Cron.Timezone : 'UTC';
  // The Swedish locale writes ISO 8601 dates.
  const text = new Date(time).toLocaleString('sv-SE', { timeZone, timeZoneName: 'longOffset' });
  return text
    .replace(/GMT(\+00:00)?$/, 'UTC')
    .replace('GMT', '')
    .replace('\u2212', '-');
}

function durationOf({ StartedAt, EndedAt }: JobRunObject): string {
  if (!StartedAt || !EndedAt) return '';
  const ms = Math.max(0, Date.parse(EndedAt) - Date.parse(StartedAt));
  return formatDuration(ms < 1_000 ? ms : Math.round(ms / 1_000) * 1_000);
}
