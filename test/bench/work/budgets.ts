import assert from 'node:assert/strict';
import type { Counts } from './meter.ts';

/**
 * The most work that each action may take, in counts that do not depend on the machine or its load.
 * Counts that unrelated changes move have about 3 % of headroom. HACKING.md says when to change one.
 */
const BUDGETS = {
  // test/sim/budgets.test.ts
  'API request that creates a config': { 'function calls': 745 },
  'simulated write at the leader': { 'function calls': 2_630, messages: 4.1 },
  'simulated write at a follower': { 'function calls': 2_980, messages: 5.2 },
  'simulated task start': { 'function calls': 4_560, messages: 2.2 },
  'simulated task start on an overlay': { 'function calls': 5_590, messages: 2.2 },
  'simulated idle minute': { 'function calls': 210_000, messages: 1_190 },
  // test/e2e/budgets.test.ts
  write: {
    'Raft entries': 1,
    'Raft bytes': 565,
    'disk flushes': 3,
    RPCs: 0,
    'programs started': 0,
  },
  'task start': { RPCs: 6, 'programs started': 0 },
  // How many containers share a new DNS holder depends on timing.
  'task start on an overlay': { RPCs: 6 },
  'node ls': { 'kB of code': 207 },
  // test/unit/packaging/daemon.test.ts
  'daemon start': { 'kB of code': 8_500 },
} as const satisfies Record<string, Counts>;

export type Action = keyof typeof BUDGETS;

/** Also fails for half of a budget or less: then the budget guards nothing, or the counter is broken. */
export function assertWithinBudget(action: Action, counts: Counts): void {
  const problems = Object.entries(BUDGETS[action]).flatMap(([name, budget]) => {
    const count = counts[name];
    if (count === undefined) return `${name} could not be counted`;
    if (count > budget) return `${count} ${name} exceed the budget of ${budget}`;
    return budget > 0 && count <= budget / 2
      ? `${count} ${name}: lower the budget of ${budget}`
      : [];
  });
  const hint = 'See "Budgets of work" in HACKING.md.';
  assert.ok(problems.length === 0, `${action}: ${problems.join('; ')}. ${hint}`);
}
