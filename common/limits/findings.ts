import type { LimitTable } from './limit.ts';

/** `swarmctl why`, `GET /findings` and `GET /outcome`. */
export const FINDING_LIMITS = {
  findings: { subject: 'findings in one response; the least severe are omitted', max: 200 },
  outcomeServices: { subject: 'services and slots that `GET /outcome` names', max: 100 },
  outcomeWarnings: { subject: 'warnings in the outcome of a service', max: 20 },
  unreachablePeers: {
    subject: 'nodes that a node probes at a time, and reports as unreachable',
    max: 4,
  },
  mtuProbes: { subject: 'nodes to which a node sends a full-size probe each minute', max: 128 },
  mtuBlackHoles: { subject: 'paths that a node reports as dropping large packets', max: 4 },
  raftFailure: { subject: 'the reported cause of a stopped Raft', max: 500, unit: 'characters' },
  watchedPorts: { subject: 'published ports of a task that are checked for a listener', max: 32 },
  watchedRange: { subject: 'consecutive target ports; a longer range is not checked', max: 4 },
  portInterval: { subject: "time between checks of a task's ports", max: 10, unit: 'seconds' },
  anyPortWatch: {
    subject: "time in which a stack's task is checked for its first listener",
    max: 300,
    unit: 'seconds',
  },
  partialPortWatch: {
    subject: 'time in which a task is checked for a port on only some of its networks',
    max: 600,
    unit: 'seconds',
  },
  partialPortChanges: { subject: 'reports of such a port by one task', max: 5 },
  unpublishedPorts: { subject: 'unpublished listening ports that a task reports', max: 8 },
  unpublishedChanges: { subject: 'reports in a row in which only those ports change', max: 5 },
  listenTimeout: { subject: '`--update-listen-timeout`', max: 21_600, unit: 'seconds' },
  lookups: { subject: 'DNS lookups of hosts in progress on a manager', max: 4 },
  lookupTimeout: { subject: 'wait for the DNS records of a host', max: 3, unit: 'seconds' },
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
