import { booleanOf } from '../../base/boolean.ts';
import { candidatesHint } from '../../base/candidates.ts';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { closestWord } from '../../base/spelling.ts';
import { CLUSTER_LIMITS } from '../../limits/cluster.ts';
import { checkLimit } from '../../limits/limit.ts';
import { parseDurationNs } from '../duration.ts';
import type { DayRule } from './day-rule.ts';
import {
  CRON_LABEL_PREFIX,
  CRON_LABELS,
  type Labels,
  OVERLAP_POLICIES,
  type OverlapPolicy,
} from './labels.ts';
import { Schedule } from './schedule.ts';

export interface CronSettings {
  readonly schedule: Schedule;
  readonly overlap: OverlapPolicy;
  /** How late a run may still start. */
  readonly catchUpMs: number;
  /** Infinity for none. */
  readonly timeoutMs: number;
  /** How many finished runs are kept, with their tasks and logs. */
  readonly history: number;
  readonly isSuspended: boolean;
}

const KNOWN: readonly string[] = Object.values(CRON_LABELS);

/** Undefined without any cron label. Throws SWM_INVALID_ARGUMENT. */
export function parseCronLabels(labels: Labels = {}, dayRule?: DayRule): CronSettings | undefined {
  const keys = Object.keys(labels).filter((key) => key.startsWith(CRON_LABEL_PREFIX));
  if (keys.length === 0) return undefined;
  for (const key of keys) {
    if (!KNOWN.includes(key)) throw unknownLabel(key);
    checkLimit(CLUSTER_LIMITS.cronLabelLength, key, labels[key]?.length ?? 0);
  }
  const expression = labels[CRON_LABELS.schedule];
  if (expression === undefined) {
    throw invalid(
      `the label ${keys[0]} requires a schedule`,
      `Give the job a schedule, which is stored in the label ${CRON_LABELS.schedule}.`,
    );
  }
  const read = <T>(
    key: string,
    fallback: string,
    expected: string,
    parse: (text: string) => T | undefined,
  ): T => {
    const text = labels[key] ?? fallback;
    const value = parse(text);
    if (value !== undefined) return value;
    throw invalid(`invalid ${key} "${text}": expected ${expected}`);
  };
  const { overlap, catchUp, timeout, history, suspend, timezone } = CRON_LABELS;
  const duration = 'a duration of at least 1s, such as 90s or 2h';
  const settings = {
    schedule: new Schedule(expression, labels[timezone] ?? 'UTC', dayRule),
    overlap: read(overlap, 'forbid', 'forbid, allow or replace', overlapOf),
    catchUpMs: read(catchUp, '1h', duration, millisecondsOf),
    timeoutMs: read(timeout, '0', `${duration}, or 0 for none`, timeoutOf),
    history: read(history, '10', 'a number of at least 1', countOf),
    isSuspended: read(suspend, 'false', 'true or false', booleanOf),
  };
  checkLimit(CLUSTER_LIMITS.cronHistory, history, settings.history);
  return settings;
}

function overlapOf(text: string): OverlapPolicy | undefined {
  return OVERLAP_POLICIES.find((policy) => policy === text);
}

function millisecondsOf(text: string): number | undefined {
  const ms = Math.round((parseDurationNs(text) ?? 0) / 1e6);
  return ms >= 1_000 ? ms : undefined;
}

function timeoutOf(text: string): number | undefined {
  return text === '0' || parseDurationNs(text) === 0 ? Infinity : millisecondsOf(text);
}

function countOf(text: string): number | undefined {
  return /^[1-9]\d*$/.test(text) ? Number(text) : undefined;
}

function unknownLabel(key: string): SwarmError {
  const closest = closestWord(key, KNOWN);
  const hint = closest ? `Did you mean ${closest}?` : candidatesHint(KNOWN);
  return invalid(`unknown label ${key}`, hint);
}
