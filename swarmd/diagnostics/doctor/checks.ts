import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { groupedByCause, type Symptom } from '../problems.ts';
import { CAUSES_MAX } from './causes.ts';

const CONCURRENCY = 8;
/** Time for a task change to reach all nodes. */
const SETTLING_MS = 2_000;

export interface Failure extends Symptom {
  /** Traces packets, which takes seconds. Resolves with undefined if there is no problem after all. */
  readonly causes?: () => Promise<readonly Problem[] | undefined>;
}

/** A cheap check of one thing against the current desired state. */
export type Check = () => Promise<Failure | undefined>;

/** The first few checks that fail twice in a row, with their causes. */
export async function problemsOf(clock: Clock, checks: readonly Check[]): Promise<Problem[]> {
  const limit = new Semaphore(CONCURRENCY);
  const failures: Failure[] = [];
  const tryTwice = async (check: Check) => {
    if (failures.length >= CAUSES_MAX || !(await check())) return;
    await sleep(clock, SETTLING_MS);
    const failure = await check();
    if (failure) failures.push(failure);
  };
  // A check rejects if its container or node has disappeared meanwhile.
  await Promise.allSettled(checks.map((check) => limit.run(() => tryTwice(check))));
  const explained = failures.slice(0, CAUSES_MAX).map(async ({ causes, ...symptom }) => {
    const found = causes ? await causes().catch(() => []) : [];
    return found ? [{ ...symptom, causes: found }] : [];
  });
  return groupedByCause((await Promise.all(explained)).flat());
}
