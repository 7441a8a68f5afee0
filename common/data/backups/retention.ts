import type { Retention } from '../../../proto/gen/swarm/protection.ts';
import { invalid } from '../../base/errors.ts';
import { splitPair } from '../../base/text.ts';
import { BACKUP_LIMITS } from '../../limits/backups.ts';
import { checkLimit } from '../../limits/limit.ts';

export const RETENTION_RULES = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const;

const SYNTAX = `Write RULE=COUNT, as in daily=7,weekly=4. The rules are ${RETENTION_RULES.join(', ')}.`;

/** Parses `daily=7,weekly=4`. Spaces also separate rules, because commas split a `--mount`. */
export function parseRetention(text: string): Retention {
  checkLimit(BACKUP_LIMITS.settingLength, 'retention', text.length);
  const keep = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };
  const seen = new Set<string>();
  for (const field of text.split(/[\s,]+/).filter(Boolean)) {
    const [name, count] = splitPair(field);
    const rule = RETENTION_RULES.find((known) => known === name);
    if (!rule || !/^\d+$/.test(count)) throw invalid(`invalid retention rule "${field}"`, SYNTAX);
    if (seen.has(rule)) throw invalid(`retention rule ${rule} is given twice`);
    seen.add(rule);
    keep[rule] = Number(count);
  }
  validateRetention(keep);
  return keep;
}

export function validateRetention(keep: Retention): void {
  for (const rule of RETENTION_RULES) checkLimit(BACKUP_LIMITS.retention, rule, keep[rule]);
  if (RETENTION_RULES.some((rule) => keep[rule] > 0)) return;
  throw invalid('the retention keeps no backup', 'Give a count above 0, or omit it to keep all.');
}

/** Empty if all backups are kept. */
export function formatRetention(keep: Partial<Retention> | undefined): string {
  return RETENTION_RULES.flatMap((rule) => (keep?.[rule] ? `${rule}=${keep[rule]}` : [])).join(',');
}

/** Whether any rule keeps backups by their time. `last` alone is a count, which also limits manual backups. */
export function hasPeriodRule(keep: Retention): boolean {
  return RETENTION_RULES.some((rule) => rule !== 'last' && keep[rule] > 0);
}

/** When a manual backup becomes subject to the retention. */
export function graceEndOf(takenAtMs: number): number {
  return takenAtMs + BACKUP_LIMITS.manualAge.max * 1_000;
}
