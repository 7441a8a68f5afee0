// A label of the cluster records the progress of `cluster reboot`, so that any client can resume it.
import type { ClusterSpec } from '../../../../common/api/docker/objects.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { CliError } from '../../../base/cli-error.ts';

const LABEL = 'swarmctl.reboot';
const FORMAT = '1';

export interface JournalEntry {
  /** The start of the machine's boot ID before its reboot. Empty once the entry has expired. */
  readonly bootId: string;
  /** The availability to restore. Present from the start of the node's turn until it has recovered. */
  readonly availability?: string | undefined;
  /** When its turn began, in seconds since the epoch. */
  readonly startedAt: number;
}

/** By node ID. It has the nodes whose turn has begun. */
export type Journal = ReadonlyMap<string, JournalEntry>;

/** Entries expire, or a forgotten run would exempt its machines from the next one. */
export function readJournal({ Labels }: ClusterSpec, nowMs: number): Journal {
  const [format, ...entries] = Labels?.[LABEL]?.split(' ') ?? [FORMAT];
  if (format !== FORMAT) {
    throw new CliError(
      'a newer client has begun a reboot of this cluster: finish it with that one',
    );
  }
  const parsed = entries.map((text): [string, JournalEntry] => {
    const [id = '', bootId = '', startedAt, availability] = text.split(':');
    return [id, { bootId, startedAt: Number(startedAt), availability }];
  });
  const lastAt = Math.max(...parsed.map(([, { startedAt }]) => startedAt));
  if (nowMs / 1000 - lastAt <= PROVISION_LIMITS.rebootResume.max) return new Map(parsed);
  const unfinished = parsed.filter(([, { availability }]) => availability);
  return new Map(unfinished.map(([id, entry]) => [id, { ...entry, bootId: '' }]));
}

export function withJournal(spec: ClusterSpec, journal: Journal): ClusterSpec {
  const { [LABEL]: _, ...Labels } = spec.Labels ?? {};
  if (journal.size === 0) return { ...spec, Labels };
  const entries = [...journal].map(([id, { bootId, startedAt, availability }]) =>
    [id, bootId, startedAt, ...(availability ? [availability] : [])].join(':'),
  );
  return { ...spec, Labels: { ...Labels, [LABEL]: [FORMAT, ...entries].join(' ') } };
}
