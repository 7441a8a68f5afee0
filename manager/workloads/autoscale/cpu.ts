import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { TaskSpec } from '../../../proto/gen/swarm/specs.ts';

/** CPU causes no scale-up until a task has been ready for this long. */
const WARM_UP_MS = 15_000;
/** A younger task may still use CPU for its start-up. */
const ESTABLISHED_MS = 120_000;
/** Tasks that became ready within this time have the same age. */
const COHORT_MS = 4_000;
/** A task that is this close to a cap is throttled by it. */
const CAP_MARGIN = 0.1;

export interface TaskCpu {
  readonly spec: TaskSpec | undefined;
  readonly cores: number;
  /** Since it became ready. */
  readonly ageMs: number;
}

/** Sums of the tasks' percentages. */
export interface CpuLoad {
  readonly total: number;
  /** Without start-up CPU: no young task counts for more than the mean of the oldest. */
  readonly steady: number;
  readonly isSaturated: boolean;
  readonly isComplete: boolean;
}

export function cpuLoad(sampled: readonly TaskCpu[], tasks: number): CpuLoad {
  const oldestMs = sampled.reduce((oldest, { ageMs }) => Math.max(oldest, ageMs), 0);
  const isOld = ({ ageMs }: TaskCpu) =>
    oldestMs >= WARM_UP_MS && ageMs >= Math.min(ESTABLISHED_MS, oldestMs - COHORT_MS);
  const old = sampled.filter(isOld);
  const mean = old.reduce((sum, task) => sum + percentOf(task), 0) / (old.length || 1);
  let [total, steady] = [0, 0];
  for (const task of sampled) {
    const percent = percentOf(task);
    total += percent;
    steady += isOld(task) ? percent : Math.min(percent, mean);
  }
  return {
    total,
    steady,
    isSaturated: [old, sampled].every((some) => some.filter(isAtCap).length > some.length / 2),
    isComplete: sampled.length === tasks,
  };
}

function percentOf({ spec, cores }: TaskCpu): number {
  return (100 * cores) / (coresOf(spec, 'reservations') || coresOf(spec, 'limits') || 1);
}

/** Without a limit, one core is the cap of a single-threaded server. */
function isAtCap({ spec, cores }: TaskCpu): boolean {
  return Math.abs(cores / (coresOf(spec, 'limits') || 1) - 1) <= CAP_MARGIN;
}

/** Samples include the sidecars. Their small amounts alone would be no measure for the task. */
function coresOf(spec: TaskSpec | undefined, kind: 'reservations' | 'limits'): number {
  let nanoCpus = spec?.resources?.[kind]?.nanoCpus ?? 0;
  if (nanoCpus === 0) return 0;
  for (const { resources } of sidecarsIn(spec)) nanoCpus += resources?.[kind]?.nanoCpus ?? 0;
  return nanoCpus / 1e9;
}
