import type { LimitTable } from './limit.ts';

/** Limits of `stack run`, `stack pull`, `--prune` and `stack down --volumes`. */
export const STACK_COMMAND_LIMITS = {
  oneOffs: {
    subject: 'one-off jobs of a stack',
    max: 100,
    hint: 'Remove some with "swarmctl service rm", or add --rm to detached runs.',
  },
  lease: {
    subject: "time that a one-off job outlives its client's manager",
    max: 60,
    unit: 'seconds',
  },
  retention: {
    subject: 'time that a detached one-off job is kept after its exit',
    max: 3_600,
    unit: 'seconds',
  },
  unplaced: {
    subject: 'time that a task of stack run may wait for a node',
    max: 30,
    unit: 'seconds',
  },
  formerVips: {
    subject: 'pruned services of a network that get their VIP back when they return',
    max: 32,
  },
  pullConstraints: { subject: 'placement constraints of a pull', max: 1_000 },
  volumes: { subject: 'volumes that one request removes; swarmctl sends several', max: 20 },
} as const satisfies LimitTable;
