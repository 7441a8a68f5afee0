import type { BackupRunObject, VolumeSlot } from '../../../common/docker/api-backups.ts';
import type { ServiceObject, TaskObject } from '../../../common/docker/api-types.ts';
import { formatDuration } from '../../../common/docker/duration.ts';
import { CliError } from '../../cli-error.ts';
import { filtersQuery, ignoreNotFound } from '../../client.ts';
import { type Context, print } from '../../context.ts';
import { Lines } from '../../output/lines.ts';
import { poll } from '../../poll.ts';
import { verifyPeriodMs } from '../../service/verify-period.ts';

export interface ResumeOptions {
  readonly quiet?: boolean | undefined;
  /** In nanoseconds; 0 for none. */
  readonly timeout?: number | undefined;
}

interface SlotState extends VolumeSlot {
  readonly runningId: string | undefined;
  readonly status: string;
  readonly isFailing: boolean;
  readonly verifyMs: number;
}

const DEFAULT_TIMEOUT_NS = 300e9;
/** Fewer may be a client that started before its database. */
const FAILURES_MAX = 3;
/** `--update-monitor` may be minutes long. */
const VERIFY_MS_MAX = 5_000;

export function slotName({ Service, Slot }: VolumeSlot): string {
  return `${Service}.${Slot}`;
}

/** Resolves once the slots of a completed restore run steadily on its node. Other slots do not count. */
export async function waitUntilResumed(
  context: Context,
  run: BackupRunObject,
  { quiet = false, timeout = DEFAULT_TIMEOUT_NS }: ResumeOptions,
): Promise<void> {
  const screen = new Lines(context, { quiet });
  const deadline = performance.now() + (timeout / 1e6 || Infinity);
  const runningSince = new Map<string, number>();
  const read = () => Promise.all(run.Slots.map((slot) => stateOf(context, run, slot)));
  for await (const all of poll(read)) {
    const now = performance.now();
    const states = all.filter((state) => state !== undefined);
    const waiting = states.filter(({ runningId, verifyMs }) => {
      if (!runningId) return true;
      const since = runningSince.get(runningId) ?? now;
      runningSince.set(runningId, since);
      return now - since < verifyMs;
    });
    screen.show(waiting.map((state) => `${slotName(state)}: ${state.status}`));
    const stuck = waiting.find((one) => !one.runningId && (one.isFailing || now > deadline));
    if (stuck) throw notResumed(stuck, timeout);
    if (waiting.length > 0) continue;
    if (!quiet && states.length > 0) print(context, `Running: ${states.map(slotName).join(', ')}.`);
    return;
  }
}

/** Undefined for a slot that is removed or scaled away. */
async function stateOf(
  { api }: Context,
  run: BackupRunObject,
  slot: VolumeSlot,
): Promise<SlotState | undefined> {
  const service = await api.get<ServiceObject>(`/services/${slot.Service}`).catch(ignoreNotFound);
  if (!service) return undefined;
  const tasks = await api.get<TaskObject[]>('/tasks', filtersQuery([`service=${service.ID}`]));
  const wanted = tasks.filter(({ DesiredState }) => /^(ready|running)$/.test(DesiredState));
  const current = wanted.findLast(({ Slot }) => Slot === slot.Slot);
  const replicas = service.Spec.Mode?.Replicated?.Replicas ?? 1;
  if (!current && new Set(wanted.map(({ Slot }) => Slot)).size >= replicas) return undefined;
  const failed = tasks.filter(
    ({ Slot, Status, UpdatedAt }) =>
      Slot === slot.Slot &&
      /^(failed|rejected)$/.test(Status.State) &&
      Date.parse(UpdatedAt) > Date.parse(run.FinishedAt ?? ''),
  );
  const { State = 'stopped', Err = failed.at(-1)?.Status.Err } = current?.Status ?? {};
  const isRunning = State === 'running' && current?.NodeID === run.Node?.ID;
  return {
    ...slot,
    runningId: isRunning ? current?.ID : undefined,
    status: isRunning ? 'verifying that it is stable' : Err || State,
    isFailing: failed.length >= FAILURES_MAX,
    verifyMs: Math.min(VERIFY_MS_MAX, verifyPeriodMs(service, failed.concat(current ?? []))),
  };
}

function notResumed(state: SlotState, timeoutNs: number): CliError {
  const problem = state.isFailing
    ? 'keeps failing'
    : `is not running after ${formatDuration(timeoutNs / 1e6)}`;
  return new CliError(
    `the data is restored, but ${slotName(state)} ${problem}: ${state.status}\nSee \`swarmctl why ${state.Service}\`.`,
  );
}
