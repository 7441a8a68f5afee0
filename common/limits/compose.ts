import type { LimitTable } from './limit.ts';

const MIB = 1024 * 1024;

/**
 * Compose projects, as `swarmctl` loads them. An alias, a port range, `extends` and `include` count
 * with all that they expand to.
 */
export const COMPOSE_LIMITS = {
  file: { subject: 'Compose file, or its env or label file', max: 2 * MIB, unit: 'bytes' },
  documents: { subject: 'YAML documents that a project loads', max: 1_000 },
  depth: { subject: 'nesting of YAML values or of interpolation', max: 64, unit: 'levels' },
  references: { subject: 'chain of `extends` or `include`', max: 64, unit: 'levels' },
  values: { subject: 'values of a Compose project', max: 500_000 },
  characters: { subject: 'text of a Compose project', max: 32 * MIB, unit: 'characters' },
} as const satisfies LimitTable;
