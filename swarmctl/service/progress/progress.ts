import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { NodeObject, ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { hasSchedule } from '../../../common/formats/cron/labels.ts';
import { AUTOSCALE_FROZEN, CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { hasKeptTasks } from '../../../common/workloads/update-message.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import { poll, THROUGH_RESTART } from '../../client/poll.ts';
import type { Context } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';
import { nextRunText } from '../../output/objects/job-list.ts';
import { PreparingLines, pullProgressOf } from '../../output/objects/preparing.ts';
import { printVolumeNotes, volumeWaitLines } from '../../output/objects/volume-notes.ts';
import { printWarnings } from '../warnings.ts';
import { CANARY_POLL_MS, CanaryWatch } from './canary-watch.ts';
import { warnOfCutRequests } from './cut-requests.ts';
import { fetchJob } from './jobs.ts';
import { type Followed, OutcomeFollower } from './outcome.ts';
import { listenWaitLines, overallLine, verifyLine, waitingReason } from './progress-lines.ts';
import { ReleaseWatch } from './release-watch.ts';
import { outcomeError, printServingWarnings, updateError } from './serving.ts';

const POLL_MS = 200;
const POLL_MAX_MS = 10_000;
const POLL_PAUSE_FACTOR = 2;

/**
 * Follows a service until the managers call its change over, and throws if that has failed.
 * With the service from `before` an update, it also throws when that update is rolled back.
 * Returns early when a canary awaits its promotion.
 */
export async function waitUntilConverged(
  context: Context,
  serviceId: string,
  options: { readonly quiet?: boolean } = {},
  before?: ServiceObject,
): Promise<void> {
  const screen = new Lines(context, options);
  const arrivals = new PreparingLines(context);
  const follower = new OutcomeFollower(context.api, {
    services: [serviceId],
    release: true,
    since: 'now',
  });
  const canary = new CanaryWatch(
    context,
    screen,
    ({ ID }) => before !== undefined && ID !== before.CanaryStatus?.ID,
  );
  const release = new ReleaseWatch(context, before);
  let verified: Followed | undefined;
  for (;;) {
    const began = performance.now();
    const service = await read<ServiceObject>(context, `/services/${serviceId}`);
    if (service.Stopped) return screen.show(['the change applies when the service is started']);
    if (isJob(service) && hasSchedule(service.Spec.Labels)) {
      return screen.show([`next run: ${nextRunText(await fetchJob(context, serviceId))}`]);
    }
    printAbove(context, screen, await release.next(service, began));
    const live = await canary.next(service);
    canary.throwIfCancelled();
    if (canary.phase === 'awaiting_promotion') return;
    if (live) {
      if (service.Spec.Mode?.Replicated?.Replicas === 0)
        return screen.show(['the canary continues when the service has replicas']);
      const isStarting = canary.phase === 'starting';
      screen.show([
        ...live,
        ...(isStarting ? await canaryStartLines(context, service, arrivals) : []),
      ]);
      verified = undefined;
      await delay(CANARY_POLL_MS);
      continue;
    }
    throwIfCanaryFailed(service, canary);
    const outcome = await nextOutcome(follower, service, stableMsOf(service));
    const overall = overallLine(service, outcome);
    // As in Docker, a task may wait for a node indefinitely.
    if (outcome.state === 'succeeded' || (outcome.isFinal && outcome.reason !== 'unplaced')) {
      // The report needs the update status that belongs to the outcome.
      const latest = await read<ServiceObject>(context, `/services/${serviceId}`);
      if (!isDeepStrictEqual(latest.UpdateStatus, service.UpdateStatus)) continue;
      if (canary.phase !== 'failed') {
        throwIfFailed(service, outcome, before);
        screen.show([
          overall,
          outcome.isJob ? 'job complete' : `verify: Service ${serviceId} converged`,
        ]);
        if (service.Spec.EndpointSpec?.Ports?.length) printServingWarnings(context, outcome);
        if (service.UpdateStatus) await warnOfCutRequests(context, `service=${serviceId}`, options);
        return printNotes(context, latest, await upToDateTasks(context, outcome));
      }
    } else if (outcome.reason === 'verifying') {
      screen.show([overall, verifyLine(outcome)]);
    } else if (!screen.isQuiet) {
      const tasks = await upToDateTasks(context, outcome);
      const nodes = tasks.some(pullProgressOf) ? await read<NodeObject[]>(context, '/nodes') : [];
      screen.show([
        overallLine(service, outcome, tasks),
        ...volumeWaitLines(tasks),
        ...arrivals.next(service, tasks, nodes),
        ...listenWaitLines(tasks),
        ...(verified && outcome.done < verified.done ? ['verify: Detected task failure'] : []),
      ]);
    }
    verified = outcome.reason === 'verifying' ? outcome : undefined;
    const listedMs = performance.now() - began;
    // The tasks of a large service take the manager long to list: leave it time for other work.
    await delay(Math.max(POLL_MS, Math.min(POLL_MAX_MS, POLL_PAUSE_FACTOR * listedMs)));
  }
}

/** The next redraw of the progress would erase lines below it. */
function printAbove(context: Context, screen: Lines, Warnings: readonly string[]): void {
  if (Warnings.length === 0) return;
  if (context.isTerminal) screen.show([]);
  printWarnings(context, { Warnings });
}

/** As in Docker, a service's own `--update-monitor` applies in full, and a completed rollback is final. */
function stableMsOf({ Spec, UpdateStatus }: ServiceObject): number | undefined {
  if (UpdateStatus?.State === 'rollback_completed') return 0;
  const monitorNs = Spec.UpdateConfig?.Monitor;
  return monitorNs === undefined ? undefined : Math.floor(monitorNs / 1e6);
}

/** Also throws if the managers have rolled back the update that followed `before`. */
function throwIfFailed(
  { UpdateStatus }: ServiceObject,
  outcome: Followed,
  before: ServiceObject | undefined,
): void {
  const { State, Message, StartedAt } = UpdateStatus ?? {};
  const isRollback = State?.startsWith('rollback_');
  if (outcome.reason === 'update-halted') {
    if (hasKeptTasks(UpdateStatus)) throw new CliError(`service ${Message}`);
    throw updateError(outcome, `service ${isRollback ? 'rollback' : 'update'} paused: ${Message}`);
  }
  if (before && isRollback && StartedAt !== before.UpdateStatus?.StartedAt)
    throw updateError(outcome, 'service update rolled back');
  if (outcome.isFinal) throw outcomeError(outcome);
}

/** During a canary or a halted update, scaling waits for the number of tasks, and not for the verdict. */
export async function waitUntilScaled(
  context: Context,
  serviceId: string,
  options: { readonly quiet?: boolean } = {},
): Promise<void> {
  const screen = new Lines(context, options);
  const service = await read<ServiceObject>(context, `/services/${serviceId}`);
  const follower = new OutcomeFollower(context.api, { services: [serviceId] });
  for (;;) {
    const outcome = await nextOutcome(follower, service, 0);
    screen.show([overallLine(service, outcome)]);
    if (outcome.state === 'succeeded' || outcome.reason === 'not-serving') return;
    if (outcome.isFinal) throw outcomeError(outcome);
    await delay(CANARY_POLL_MS);
  }
}

async function nextOutcome(
  follower: OutcomeFollower,
  { ID }: ServiceObject,
  stableMs: number | undefined,
): Promise<Followed> {
  const [outcome] = await throughRestart(() => follower.next(performance.now(), stableMs));
  if (!outcome) throw new CliError(`service ${ID} was removed`);
  return outcome;
}

function read<T>({ api }: Context, ...request: Parameters<Context['api']['get']>): Promise<T> {
  return throughRestart(() => api.get<T>(...request));
}

async function throughRestart<T>(request: () => Promise<T>): Promise<T> {
  return (await poll(request, THROUGH_RESTART).next()).value;
}

async function canaryStartLines(
  context: Context,
  service: ServiceObject,
  arrivals: PreparingLines,
): Promise<string[]> {
  const all = await read<TaskObject[]>(context, '/tasks', filtersQuery([`service=${service.ID}`]));
  const tasks = all.filter(({ CanaryID }) => CanaryID === service.CanaryStatus?.ID);
  const reason = waitingReason(tasks);
  return [
    ...(reason ? [`  ${reason}`] : []),
    ...arrivals.next(service, tasks, await read<NodeObject[]>(context, '/nodes')),
    ...listenWaitLines(tasks),
  ];
}

/** Waits for the end of the rollback first. */
function throwIfCanaryFailed(
  { Spec, UpdateStatus, Releases }: ServiceObject,
  canary: CanaryWatch,
): void {
  if (canary.phase !== 'failed' || UpdateStatus?.State === 'rollback_started') return;
  const outcome =
    UpdateStatus?.State === 'rollback_completed'
      ? 'service update rolled back'
      : `service update failed: see "swarmctl why ${Spec.Name}"`;
  const notes = Spec.Labels?.[CANARY_LABEL]
    ? []
    : ['The restored spec has no canary policy: set it again with the next update.'];
  const logs = `For the new version's last log lines, run "swarmctl why ${Spec.Name}".`;
  const loss = Releases?.RolledBack?.Loss ?? [];
  throw new CliError([outcome, canary.failureLines(), loss, logs, notes].flat().join('\n'));
}

function printNotes(
  context: Context,
  { Spec, Warnings = [] }: ServiceObject,
  tasks: readonly TaskObject[],
): void {
  const named = tasks.map((task) => ({ task, name: `${Spec.Name}.${task.Slot}` }));
  printVolumeNotes(context, named);
  // An image's volumes are known only now.
  printWarnings(context, { Warnings: Warnings.filter((one) => one.startsWith(AUTOSCALE_FROZEN)) });
}

async function upToDateTasks(
  context: Context,
  { id, tasks }: Followed,
): Promise<readonly TaskObject[]> {
  return (
    tasks ??
    read<TaskObject[]>(context, '/tasks', filtersQuery([`service=${id}`, '_up-to-date=true']))
  );
}

function isJob({ Spec }: ServiceObject): boolean {
  return Boolean(Spec.Mode?.ReplicatedJob ?? Spec.Mode?.GlobalJob);
}
