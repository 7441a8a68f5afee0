import { type Clock, sleep } from '../../../common/async/clock.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import type { Problem } from '../problems.ts';
import { CAUSES_MAX, groupedByCause } from './causes.ts';

const AT_ONCE = 8;
/** In this time all nodes hear of a task that came or went. */
const SETTLING_MS = 2_000;

export interface Failure {
  readonly trouble: Problem;
  /** Follows packets, which takes seconds. Resolves with undefined when it turns out to be no trouble. */
  readonly causes?: () => Promise<readonly Problem[] | undefined>;
}

/** Tries one thing as it should be right now, cheaply. */
export type Check = () => Promise<Failure | undefined>;

/** The first few things that fail twice in a row, with their causes. */
export async function problemsOf(clock: Clock, checks: readonly Check[]): Promise<Problem[]> {
  const limit = new Semaphore(AT_ONCE);
  const failures: Failure[] = [];
  const tryTwice = async (check: Check) => {
    if (failures.length >= CAUSES_MAX || !(await check())) return;
    await sleep(clock, SETTLING_MS);
    const failure = await check();
    if (failure) failures.push(failure);
  };
  // A check rejects when its container or node has gone meanwhile.
  await Promise.allSettled(checks.map((check) => limit.run(() => tryTwice(check))));
  const explained = failures.slice(0, CAUSES_MAX).map(async ({ causes, trouble }) => {
    const found = causes ? await causes().catch(() => []) : [];
    return found ? [{ trouble, causes: found }] : [];
  });
  return groupedByCause((await Promise.all(explained)).flat());
}
