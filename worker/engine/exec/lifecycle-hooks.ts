import type { Clock } from '../../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { hookFailureText } from '../../../common/workloads/tasks/errors.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { cgroupDirectory } from '../../runtime/oci/cgroups-path.ts';
import { killProcessTree } from '../../runtime/system/process-tree.ts';
import { withReason } from '../failure-reason.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { HookRun } from '../types.ts';
import type { Execs } from './execs.ts';

/** An error quotes the end of the output, where the cause usually is. */
const OUTPUT_BYTES = 512;

interface Components {
  readonly clock: Clock;
  readonly table: Pick<ContainerTable, 'note'>;
  readonly execs: Pick<Execs, 'probe'>;
}

/** See `EngineApi.runHooks`. The progress is stored, so a new daemon repeats only an interrupted hook. */
export async function runHooks(
  { clock, execs, table }: Components,
  entry: ContainerEntry,
  { phase, hooks, timeoutMs, signal }: HookRun,
): Promise<void> {
  const progress = entry.record.hookProgress;
  // The result of a hook that outlived its daemon is lost, and it must not run twice at once.
  if (progress?.pid && entry.run)
    await killProcessTree(clock, cgroupDirectory(entry.run.spec.linux.cgroupsPath), progress.pid);
  const note = (succeeded: number, pid = 0) =>
    table.note(entry, { hookProgress: { phase, succeeded, pid } });
  const runTime = () => clock.monotonic() - entry.frozenTime.totalMs(clock);
  const deadline = runTime() + timeoutMs;
  for (const [index, hook] of hooks.entries()) {
    if (progress?.phase === phase && index < progress.succeeded) continue;
    const name = `${phase} hook ${index + 1}` as const;
    const { command, user = '', privileged = false, working_dir = '', environment = [] } = hook;
    signal.throwIfAborted();
    const { exitCode, output, timedOut } = await execs
      .probe(entry, command, {
        config: {
          User: user,
          Privileged: privileged,
          WorkingDir: working_dir,
          Env: [...environment],
        },
        timeoutMs: Math.max(0, deadline - runTime()),
        maxBytes: OUTPUT_BYTES,
        isHook: true,
        onStart: (pid) => note(index, pid),
        signal,
      })
      .catch((error: unknown) => {
        if (isSwarmError(error, 'SWM_UNAVAILABLE')) throw error;
        throw hookFailed(hookFailureText(name, errorMessage(error)), error);
      });
    const hasSucceeded = !timedOut && exitCode === 0;
    await note(hasSucceeded ? index + 1 : index);
    signal.throwIfAborted();
    if (!hasSucceeded)
      throw hookFailed(hookFailureText(name, output, timedOut ? { timeoutMs } : { exitCode }));
  }
}

function hookFailed(message: string, cause?: unknown): Error {
  return withReason(new Error(message, { cause }), TaskReason.HOOK_FAILED);
}
