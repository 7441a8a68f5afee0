// Converts between a volume's policies and their labels.
import type {
  BackupPolicy,
  ProtectionSpec,
  SnapshotPolicy,
} from '../../../proto/gen/swarm/protection.ts';
import type { PolicyKind } from '../../api/data/volume-policies.ts';
import { candidatesHint } from '../../base/candidates.ts';
import { invalid } from '../../base/errors.ts';
import { closestWord } from '../../base/spelling.ts';
import { formatDuration, parseDurationNs } from '../../formats/duration.ts';
import { BACKUP_LIMITS } from '../../limits/backups.ts';
import { checkLimit, type Limit } from '../../limits/limit.ts';
import { validateBackupPolicy } from './backup-schedule.ts';
import {
  HOOK_LABELS,
  POLICY_LABELS as LABELS,
  type Labels,
  policyKindOf,
} from './policy-labels.ts';
import { formatRetention, parseRetention } from './retention.ts';

const KNOWN: readonly string[] = Object.values(LABELS);

/** Ignores other labels. Throws SWM_INVALID_ARGUMENT, and never quotes a hook. */
export function parsePolicyLabels(labels: Labels = {}): ProtectionSpec {
  const settings = Object.entries(labels).filter(([key]) => policyKindOf(key));
  for (const [key, value] of settings) checkSetting(key, value);
  const has = (kind: PolicyKind) => settings.some(([key]) => policyKindOf(key) === kind);
  const everyMs = durationOf(
    'standby interval',
    labels[LABELS.standby],
    1_000,
    BACKUP_LIMITS.standbyInterval,
  );
  return {
    standby: has('standby') ? { everyMs } : undefined,
    backup: has('backup') ? backupOf(labels) : undefined,
    snapshot: has('snapshot') ? snapshotOf(labels) : undefined,
  };
}

export function formatPolicyLabels({
  standby,
  backup,
  snapshot,
}: Partial<ProtectionSpec>): Record<string, string> {
  const duration = (ms = 0) => (ms > 0 ? formatDuration(ms) : '');
  const command = (words: readonly string[] = []) =>
    words.length > 0 ? JSON.stringify(words) : '';
  const labels: Labels = {
    [LABELS.standby]: duration(standby?.everyMs),
    [LABELS.backup]: backup?.target ?? '',
    [LABELS.schedule]: backup?.schedule ?? '',
    [LABELS.timezone]: backup?.timeZone ?? '',
    [LABELS.keep]: formatRetention(backup?.keep),
    [LABELS.maxPause]: duration(snapshot?.maxPauseMs),
    [LABELS.before]: command(snapshot?.before),
    [LABELS.after]: command(snapshot?.after),
    [LABELS.service]: snapshot?.service ?? '',
    [LABELS.timeout]: duration(snapshot?.commandTimeoutMs),
    [LABELS.mayShrink]: snapshot?.mayShrink ? 'true' : '',
  };
  return Object.fromEntries(Object.entries(labels).filter(([, value]) => value));
}

export function hasHooks(policy: SnapshotPolicy | undefined): boolean {
  return policy !== undefined && policy.before.length + policy.after.length > 0;
}

/** `may-shrink` does not count: it combines with the options of any other policy. */
export function hasSnapshotOptions(policy: SnapshotPolicy | undefined): boolean {
  return hasHooks(policy) || Boolean(policy?.maxPauseMs);
}

export function requireKnownLabel(key: string): void {
  if (KNOWN.includes(key)) return;
  const closest = closestWord(key, KNOWN);
  throw invalid(
    `unknown label ${key}`,
    closest ? `Did you mean ${closest}?` : candidatesHint(KNOWN),
  );
}

function checkSetting(key: string, value: string): void {
  requireKnownLabel(key);
  const { hookLength, settingLength } = BACKUP_LIMITS;
  checkLimit(HOOK_LABELS.includes(key) ? hookLength : settingLength, key, value.length);
  if (value.trim() === '') throw invalid(`the label ${key} is empty`);
}

function backupOf(labels: Labels): BackupPolicy {
  const { [LABELS.backup]: target, [LABELS.keep]: keep } = labels;
  if (!target) {
    throw invalid(
      'a backup policy requires a target',
      `Set --backup, or the label ${LABELS.backup}.`,
    );
  }
  const policy = {
    target,
    schedule: labels[LABELS.schedule] ?? '',
    timeZone: labels[LABELS.timezone] ?? '',
    keep: keep === undefined ? undefined : parseRetention(keep),
  };
  validateBackupPolicy(policy);
  return policy;
}

function snapshotOf(labels: Labels): SnapshotPolicy {
  const policy = {
    maxPauseMs: durationOf('maximum pause', labels[LABELS.maxPause], 1, BACKUP_LIMITS.pause),
    before: commandOf('before', labels[LABELS.before]),
    after: commandOf('after', labels[LABELS.after]),
    service: labels[LABELS.service] ?? '',
    commandTimeoutMs: durationOf(
      'hook timeout',
      labels[LABELS.timeout],
      1_000,
      BACKUP_LIMITS.hookTimeout,
    ),
    ...(LABELS.mayShrink in labels && { mayShrink: isTrue(LABELS.mayShrink, labels) }),
  };
  if (hasHooks(policy) || !(policy.service || policy.commandTimeoutMs)) return policy;
  throw invalid(
    `a snapshot's ${policy.service ? 'service' : 'timeout'} requires a before or after hook`,
  );
}

function isTrue(label: string, { [label]: text = 'false' }: Labels): boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  throw invalid(`invalid value "${text}" of the label ${label}: expected true or false`);
}

/** 0 if it is not set. */
function durationOf(
  subject: string,
  text: string | undefined,
  minMs: number,
  limit: Limit,
): number {
  if (text === undefined) return 0;
  const ms = Math.round((parseDurationNs(text) ?? 0) / 1e6);
  if (ms < minMs) {
    const expected = `a duration of at least ${formatDuration(minMs)}, such as 30s or 2m`;
    throw invalid(`invalid ${subject} "${text}": expected ${expected}`);
  }
  checkLimit(limit, subject, ms / 1_000);
  return ms;
}

/** As in a Dockerfile: a JSON array runs directly, and other text in a shell. */
function commandOf(hook: string, text: string | undefined): string[] {
  if (text === undefined) return [];
  const words = execForm(text) ?? ['/bin/sh', '-c', text];
  const isWord = (word: unknown): word is string =>
    typeof word === 'string' && !word.includes('\0');
  if (words[0] && words.every(isWord)) return words;
  throw invalid(
    `invalid ${hook} hook: expected a shell command, or a list of a program and its arguments`,
  );
}

function execForm(text: string): unknown[] | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) ? value : undefined;
  } catch {
    // A shell's `[` is followed by a space, so this is a malformed list.
    return /^\s*\[["']/.test(text) ? [] : undefined;
  }
}
