export const CRON_LABEL_PREFIX = 'swarm.cron.';

/** Service labels that make a job a cron job. They are the only representation of its settings. */
export const CRON_LABELS = {
  schedule: 'swarm.cron.schedule',
  timezone: 'swarm.cron.timezone',
  overlap: 'swarm.cron.overlap',
  catchUp: 'swarm.cron.catch-up',
  timeout: 'swarm.cron.timeout',
  history: 'swarm.cron.history',
  suspend: 'swarm.cron.suspend',
} as const;

export const OVERLAP_POLICIES = ['forbid', 'allow', 'replace'] as const;
export type OverlapPolicy = (typeof OVERLAP_POLICIES)[number];

export type Labels = Readonly<Record<string, string>>;

export function hasSchedule(labels: Labels | undefined): boolean {
  return labels?.[CRON_LABELS.schedule] !== undefined;
}
