import { createHash } from 'node:crypto';
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import type { Choices, Source, Target } from '../model.ts';

/** The planner's inputs, and its remarks about the part that it is planning. */
export interface Scope {
  readonly source: Source;
  /** Its nodes already have the labels that the import adds. */
  readonly target: Target;
  readonly choices: Choices;
  /** The target node for each source node ID. */
  readonly mapping: ReadonlyMap<string, NodeObject>;
  /** Each has a cause and a remedy, and keeps the part from being imported. */
  readonly blockers: Set<string>;
  readonly notes: Set<string>;
}

export const remarks = () => ({ blockers: new Set<string>(), notes: new Set<string>() });

export const unique = <T>(items: readonly T[]): T[] => [...new Set(items)];

export function listed(names: readonly string[]): string {
  return truncatedList(names, IMPORT_LIMITS.listed.max);
}

export function shortDigest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);
}
