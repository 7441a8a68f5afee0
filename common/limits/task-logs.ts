import type { LimitTable } from './limit.ts';

/** The logs that a node keeps of removed tasks, and `--grep`. */
export const TASK_LOG_LIMITS = {
  containers: {
    subject:
      'removed containers whose logs a node keeps, and so the option `task-log-service-count`',
    max: 5_000,
  },
  expiries: { subject: 'services for which a node remembers that logs have expired', max: 500 },
  grepProcesses: {
    subject: 'processes of a node that match `--grep`; requests take turns',
    max: 2,
  },
  grepTimeout: { subject: 'their time for one block of a log', max: 30, unit: 'seconds' },
  names: { subject: 'services or containers that one request for logs names', max: 1_000 },
  matches: { subject: 'removed tasks that a node returns for one name or ID prefix', max: 100 },
} as const satisfies LimitTable;
