import type { ServiceOutcome } from '../../../common/api/health/outcome.ts';

/** By default, its only task runs. */
export function serviceOutcome(name: string, fields: Partial<ServiceOutcome> = {}): ServiceOutcome {
  const facts = { isJob: false, done: 1, total: 1, hasCrashed: false, warnings: [] };
  return { id: name, name, state: 'succeeded', reason: 'running', ...facts, ...fields };
}
