import { setTimeout as delay } from 'node:timers/promises';
import type { NodeObject, ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { hasSchedule } from '../../../common/formats/cron/labels.ts';
import { containerSpecsOf } from '../../../common/workloads/options/sidecars.ts';
import { AUTOSCALE_FROZEN, CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { hasKeptTasks } from '../../../common/workloads/update-message.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import { Reconnect } from '../../client/poll.ts';
import type { Context } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';
import { nextRunText } from '../../output/objects/job-list.ts';
import { PreparingLines } from '../../output/objects/preparing.ts';
import { printVolumeNotes, volumeWaitLines } from '../../output/objects/volume-notes.ts';
import { printWarnings } from '../warnings.ts';
import { CANARY_POLL_MS, CanaryWatch } from './canary-watch.ts';
import { warnOfCutRequests } from './cut-requests.ts';
import {
  describeFinding,
  fetchDiagnosis,
  LastingErrors,
  serviceFindings,
  stableAfterMs,
} from './findings.ts';
import { fetchJob, jobProgress } from './jobs.ts';
import { ReleaseWatch } from './release-watch.ts';
import {
  checkNotRolledBack,
  checkServing,
  listenWaitLines,
  throwIfNeverListening,
  updateError,
} from './serving.ts';
import { StartWatch } from './start-watch.ts';

const POLL_MS = 200;
const POLL_MAX_MS = 10_000;
const POLL_PAUSE_FACTOR = 2;
const ENDED = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);
const ROLLING_BACK = new Set(['rollback_started', 'rollback_paused', 'rollback_completed']);

/** What is to be waited for: how many tasks run, and how many should. */
interface Count {
  readonly done: number;
  readonly wanted: number;
}

/**
 * Follows a service until it has what its spec asks for and kept it for its monitor period.
 * Throws when its update is paused, a task's data stays unavailable, or a job has failed for good.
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
  const watch = new StartWatch(context.api, serviceId, performance.now());
  const canary = new CanaryWatch(
    context,
    screen,
    ({ ID }) => before !== undefined && ID !== before.CanaryStatus?.ID,
  );
  const release = new ReleaseWatch(context, before);
  let convergedAt: number | undefined;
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
      convergedAt = undefined;
      await delay(CANARY_POLL_MS);
      continue;
    }
    throwIfCanaryFailed(service, canary);
    const tasks = await upToDateTasks(context, serviceId);
    const nodes = await read<NodeObject[]>(context, '/nodes');
    const listedMs = performance.now() - began;
    const { Message } = service.UpdateStatus ?? {};
    if (hasKeptTasks(service.UpdateStatus)) throw new CliError(`service ${Message}`);
    await throwIfPaused(context, service);
    throwIfNeverListening(service, tasks);
    if (containerSpecsOf(service.Spec).some(({ Mounts }) => Mounts?.length))
      await watch.check(began);
    const volumeLines = volumeWaitLines(tasks);
    const preparing = arrivals.next(service, tasks, nodes);
    if (isJob(service)) {
      const { line, done } = await jobProgress(context, service, tasks);
      screen.show([line, ...volumeLines, ...preparing, ...(done ? ['job complete'] : [])]);
      if (done) return printNotes(context, service, tasks);
    } else {
      const count = countRunning(service, tasks, nodes);
      const overall = overallLine(
        service,
        count,
        volumeLines.length > 0 ? '' : waitingReason(tasks),
      );
      if (count === undefined || !hasEnoughTasks(service, count) || canary.phase === 'failed') {
        const failed = convergedAt === undefined ? [] : ['verify: Detected task failure'];
        screen.show([overall, ...volumeLines, ...preparing, ...listenWaitLines(tasks), ...failed]);
        convergedAt = undefined;
      } else {
        convergedAt ??= performance.now();
        const left = convergedAt + (await verifyPeriodMs(context, service)) - performance.now();
        if (left <= 0 || service.UpdateStatus?.State === 'rollback_completed') {
          if (before) await checkNotRolledBack(context, before, service);
          screen.show([overall, `verify: Service ${serviceId} converged`]);
          if (service.Spec.EndpointSpec?.Ports?.length) await checkServing(context, serviceId);
          if (service.UpdateStatus)
            await warnOfCutRequests(context, `service=${serviceId}`, options);
          return printNotes(context, service, tasks);
        }
        const seconds = Math.ceil(left / 1000);
        const waiting = `verify: Waiting ${seconds} seconds to verify that tasks are stable...`;
        screen.show([overall, waiting]);
      }
    }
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

/** As in Docker, a service's own `--update-monitor` applies in full. */
async function verifyPeriodMs({ api }: Context, { ID, Spec }: ServiceObject): Promise<number> {
  const monitorNs = Spec.UpdateConfig?.Monitor;
  if (monitorNs !== undefined) return monitorNs / 1e6;
  // The next poll reports a daemon that stays unreachable.
  return stableAfterMs(await fetchDiagnosis(api, 'service', ID).catch(() => undefined));
}

/** During a canary or a halted update, scaling waits for the number of tasks, and not for the verdict. */
export async function waitUntilScaled(
  context: Context,
  serviceId: string,
  options: { readonly quiet?: boolean } = {},
): Promise<void> {
  const screen = new Lines(context, options);
  const errors = new LastingErrors();
  const query = { ...filtersQuery([`id=${serviceId}`]), status: true };
  for (;;) {
    const [service] = await read<ServiceObject[]>(context, '/services', query);
    if (!service) throw new CliError(`service ${serviceId} was removed`);
    const { RunningTasks: done = 0, DesiredTasks: wanted = 0 } = service.ServiceStatus ?? {};
    screen.show([overallLine(service, { done, wanted }, '')]);
    if (done === wanted) return;
    const findings = await serviceFindings(context.api, serviceId);
    const error = errors.observe(
      findings.filter(({ kind, task }) => task && kind !== 'update-paused'),
      performance.now(),
    );
    if (error) throw new CliError(`only ${done} of ${wanted} tasks run: ${describeFinding(error)}`);
    await delay(CANARY_POLL_MS);
  }
}

/** Lasts through a change of leader or a daemon restart. */
async function read<T>(
  { api }: Context,
  ...request: Parameters<Context['api']['get']>
): Promise<T> {
  const reconnect = new Reconnect();
  for (;;) {
    try {
      return await api.get<T>(...request);
    } catch (error) {
      await reconnect.after(error);
    }
  }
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
    : ['The restored spec has no canary policy: give --canary again with the next update.'];
  const logs = `For the new version's last log lines, run "swarmctl why ${Spec.Name}".`;
  const loss = Releases?.RolledBack?.Loss ?? [];
  throw new CliError([outcome, canary.failureLines(), loss, logs, notes].flat().join('\n'));
}

/** A command does not wait for the tasks that the autoscaler adds: they may never find a node. */
function hasEnoughTasks(
  { AutoscaleStatus, UpdateStatus }: ServiceObject,
  { done, wanted }: Count,
): boolean {
  if (done === wanted) return true;
  if (!AutoscaleStatus || /^(updating|rollback_started)$/.test(UpdateStatus?.State ?? ''))
    return false;
  return done >= Math.max(1, AutoscaleStatus.Min);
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

function upToDateTasks(context: Context, serviceId: string): Promise<TaskObject[]> {
  const query = filtersQuery([`service=${serviceId}`, '_up-to-date=true']);
  return read<TaskObject[]>(context, '/tasks', query);
}

/** Undefined while a global service has no tasks yet. */
function countRunning(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  nodes: readonly NodeObject[],
): Count | undefined {
  const up = new Set(nodes.filter((node) => node.Status.State !== 'down').map((node) => node.ID));
  const active = tasks.filter((task) => !ENDED.has(task.DesiredState));
  const running = active.filter(
    (task) => task.Status.State === 'running' && task.NodeID && up.has(task.NodeID),
  );
  const replicas = service.Spec.Mode?.Replicated?.Replicas;
  if (!service.Spec.Mode?.Global) return { done: running.length, wanted: replicas ?? 1 };
  const placed = active.filter((task) => task.NodeID && up.has(task.NodeID));
  return placed.length === 0 ? undefined : { done: running.length, wanted: placed.length };
}

/** Why something is not there yet: the newest complaint of a task that waits. */
function waitingReason(tasks: readonly TaskObject[]): string {
  const waiting = tasks.filter((task) => !ENDED.has(task.DesiredState) && task.Status.Err);
  return waiting.at(-1)?.Status.Err ?? '';
}

async function throwIfPaused(context: Context, { ID, UpdateStatus }: ServiceObject): Promise<void> {
  if (UpdateStatus?.State === 'paused') {
    throw await updateError(context, ID, `service update paused: ${UpdateStatus.Message}`);
  }
  if (UpdateStatus?.State === 'rollback_paused') {
    throw await updateError(context, ID, `service rollback paused: ${UpdateStatus.Message}`);
  }
}

function overallLine(
  { UpdateStatus }: ServiceObject,
  count: Count | undefined,
  reason: string,
): string {
  if (!count) return 'overall progress: waiting for new tasks';
  const prefix = ROLLING_BACK.has(UpdateStatus?.State ?? '') ? 'rolling back update: ' : '';
  const text = `overall progress: ${prefix}${count.done} out of ${count.wanted} tasks`;
  return reason && count.done !== count.wanted ? `${text} (${reason})` : text;
}

function isJob({ Spec }: ServiceObject): boolean {
  return Boolean(Spec.Mode?.ReplicatedJob ?? Spec.Mode?.GlobalJob);
}
