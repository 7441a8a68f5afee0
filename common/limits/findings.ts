import type { LimitTable } from './limit.ts';

/** `swarmctl why` and `GET /findings`. */
export const FINDING_LIMITS = {
  findings: { subject: 'findings in one response; the least severe are omitted', max: 200 },
  unreachablePeers: {
    subject: 'nodes that a node probes at a time, and reports as unreachable',
    max: 4,
  },
  logTasks: { subject: 'tasks whose logs one response quotes', max: 10 },
  logLines: {
    subject: 'log lines quoted per task',
    max: 100,
    hint: 'Use "swarmctl service logs" for more.',
  },
  logLine: {
    subject: 'a quoted log line; the middle of a longer one is omitted',
    max: 400,
    unit: 'characters',
  },
  logTimeout: { subject: 'wait for quoted logs', max: 2, unit: 'seconds' },
} as const satisfies LimitTable;
