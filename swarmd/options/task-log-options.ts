import { parseDurationNs } from '../../common/formats/duration.ts';
import { parseSize } from '../../common/formats/units.ts';
import { TASK_LOG_LIMITS } from '../../common/limits/task-logs.ts';
import type { LogRetention } from '../../worker/index.ts';
import { DaemonOption } from './daemon-option.ts';

/** The daemon options for the logs of removed tasks, checked. */
export interface TaskLogOptions {
  readonly taskLogMaxAge: string;
  readonly taskLogMaxSize: string;
  readonly taskLogServiceSize: string;
  readonly taskLogServiceCount: string;
}

export const TASK_LOG_OPTIONS = [
  new DaemonOption(
    '--task-log-max-age <duration>',
    'keep the log of a removed task for this long; 0 keeps none',
    { value: '168h', isLive: true, check: (value) => void ageMs(value) },
  ),
  new DaemonOption(
    '--task-log-max-size <size>',
    'disk space for the logs of all removed tasks; never over a tenth of the free space',
    { value: '1g', isLive: true, check: (value) => void bytes(value) },
  ),
  new DaemonOption(
    '--task-log-service-size <size>',
    "disk space for the logs of one service's removed tasks",
    { value: '256m', isLive: true, check: (value) => void bytes(value) },
  ),
  new DaemonOption(
    '--task-log-service-count <number>',
    'removed containers of one service whose logs are kept',
    { value: '1000', isLive: true, check: (value) => void count(value) },
  ),
];

export function logRetention(options: TaskLogOptions): LogRetention {
  return {
    maxAgeMs: ageMs(options.taskLogMaxAge),
    nodeBytes: bytes(options.taskLogMaxSize),
    serviceBytes: bytes(options.taskLogServiceSize),
    serviceCount: count(options.taskLogServiceCount),
  };
}

function ageMs(value: string): number {
  const ns = value === '0' ? 0 : parseDurationNs(value);
  if (ns === undefined || ns < 0) throw new Error('Expected a duration such as 12h or 720h.');
  return ns / 1e6;
}

function bytes(value: string): number {
  const size = parseSize(value);
  if (size === undefined) throw new Error('Expected a size such as 500m or 2g.');
  return size;
}

function count(value: string): number {
  const { max } = TASK_LOG_LIMITS.containers;
  if (/^\d+$/.test(value) && Number(value) <= max) return Number(value);
  throw new Error(`Expected a whole number from 0 to ${max}.`);
}
