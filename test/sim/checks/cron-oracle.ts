import { CRON_LABELS } from '../../../common/formats/cron/labels.ts';
import type { ReadTx, StoreChange } from '../../../manager/store/types.ts';
import { JobRun_State, type Service } from '../../../proto/gen/swarm/objects.ts';
import { Violation } from '../world/world.ts';

/** Simulated schedules are "every N seconds", so that the oracle computes their instants by itself. */
export function scheduleEvery(seconds: number): string {
  return `*/${seconds} * * * * *`;
}

export function periodMsOf({ spec }: Service): number {
  return 1_000 * Number(/\d+/.exec(spec?.annotations?.labels[CRON_LABELS.schedule] ?? '')?.[0]);
}

export function cursorOf({ cronStatus }: Service): number {
  return Number(cronStatus?.cursor);
}

/** Throws unless every instant gets exactly one run or skip record, and every task belongs to a run. */
export function assertCron(tx: ReadTx, change: StoreChange): void {
  if (change.kind === 'service' && change.type === 'update' && change.old.cronStatus) {
    assertAccounted(change.old, change.object);
  }
  if (change.kind !== 'task' || change.type !== 'create') return;
  const { id, serviceId, jobIteration } = change.object;
  const service = tx.get('service', serviceId);
  const run = jobIteration?.index ?? 0;
  if (service?.cronStatus && (run < 1 || run > lastNumber(service))) {
    throw new Violation(`task ${id} of cron job ${serviceId} belongs to no run`);
  }
}

/** The cursor only advances, so an instant that is accounted for when it is passed never comes again. */
function assertAccounted(old: Service, job: Service): void {
  const fail = (what: string) => new Violation(`cron job ${job.id}: ${what}`);
  const [from, to] = [cursorOf(old), cursorOf(job)];
  if (!(to >= from)) throw fail(`the cursor went from ${from} to ${to}`);
  if (lastNumber(job) < lastNumber(old)) throw fail('run numbers went back');
  const runs = job.cronStatus?.runs ?? [];
  const started = runs.filter(({ number, scheduledAt }) => number > lastNumber(old) && scheduledAt);
  const instants = started.map(({ scheduledAt }) => Number(scheduledAt));
  const period = periodMsOf(old);
  for (const instant of instants) {
    if (instant <= from || instant > to) throw fail(`instant ${instant} may run twice`);
    if (instant % period !== 0) throw fail(`${instant} is no instant of its schedule`);
  }
  for (let instant = from - (from % period) + period; instant <= to; instant += period) {
    const skips = runs.filter(
      (run) => Number(run.scheduledAt) <= instant && instant <= Number(run.skippedUntil),
    );
    const records = skips.length + instants.filter((other) => other === instant).length;
    if (records !== 1) throw fail(`instant ${instant} has ${records} records`);
  }
  const active = runs.filter(({ state }) => state === JobRun_State.RUNNING);
  const mayOverlap = old.spec?.annotations?.labels[CRON_LABELS.overlap] === 'allow';
  if (started.length > 0 && active.length > 1 && !mayOverlap) throw fail('runs overlap');
}

function lastNumber({ jobStatus }: Service): number {
  return jobStatus?.jobIteration?.index ?? 0;
}
