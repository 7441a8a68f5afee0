import type { LimitTable } from './limit.ts';

/** The daemon's own log. */
export const LOG_LIMITS = {
  text: {
    subject: 'a logged string; the middle of a longer one is omitted',
    max: 16_384,
    unit: 'characters',
  },
  eventText: { subject: 'all strings of one event', max: 65_536, unit: 'characters' },
  values: { subject: 'values in one event; the rest are omitted', max: 1_000 },
  depth: { subject: 'nesting of a logged value, and causes of an error', max: 8, unit: 'levels' },
  backlog: {
    subject: 'events that wait for a stalled standard output; newer ones are dropped and counted',
    max: 4 * 1024 * 1024,
    unit: 'bytes',
  },
  containerd: {
    subject: "containerd's log file; the older half is dropped",
    max: 2 * 1024 * 1024,
    unit: 'bytes',
  },
} as const satisfies LimitTable;
