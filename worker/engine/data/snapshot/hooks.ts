import { allOf } from '../../../../common/async/undo.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import type { SnapshotHook, SnapshotRequest } from '../../../../common/data/backups/snapshot.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { Execs } from '../../exec/execs.ts';
import { volumesOf } from '../../record/record.ts';
import type { ContainerEntry } from '../../state/container.ts';
import type { ContainerTable } from '../../state/table.ts';
import type { HookCall, Journal } from './journal.ts';
import type { SnapshotPurpose } from './store.ts';

const SERVICE_LABEL = 'com.docker.swarm.service.name';
/** An error quotes the end of the output, where the cause usually is. */
const OUTPUT_BYTES = 512;

export interface HookComponents {
  readonly logger: Logger;
  readonly table: ContainerTable;
  readonly execs: Execs;
  readonly journal: Journal;
}

export interface HookOptions {
  readonly purpose: SnapshotPurpose;
  readonly signal: AbortSignal;
}

/** Runs `action` between the hooks. Each `after` runs if its `before` began, whatever fails. */
export async function withHooks(
  parts: HookComponents,
  request: SnapshotRequest,
  { purpose, signal }: HookOptions,
  action: () => Promise<void>,
): Promise<void> {
  const afters: (() => Promise<void>)[] = [];
  const begun = new Set<string>();
  const forward = async () => {
    for (const hook of request.hooks) {
      signal.throwIfAborted();
      const { service, timeoutMs } = hook;
      const containerId = taskOf(parts.table, hook, request)?.id;
      if (!containerId) {
        // A stopped service has nothing to flush, and its data still needs protection.
        parts.logger.debug({ service }, 'skipping snapshot hooks: no task is running');
        continue;
      }
      // Several volumes of one container may declare the same hooks.
      const key = JSON.stringify([containerId, hook.before, hook.after, timeoutMs]);
      if (begun.has(key)) continue;
      begun.add(key);
      const after = { containerId, service, timeoutMs, purpose, command: hook.after };
      const remove = await parts.journal.add({ after });
      afters.unshift(() => runAfter(parts, after).finally(remove));
      await runHook(parts, 'before', { ...after, command: hook.before }, signal);
    }
    await action();
  };
  await allOf([forward, () => allOf(afters)]);
}

/** Only its timeout cancels it. A task that has exited has nothing to undo. */
export async function runAfter(parts: HookComponents, call: HookCall): Promise<void> {
  if (!parts.table.byId(call.containerId)?.active) return;
  await runHook(parts, 'after', call, new AbortController().signal);
}

/** The oldest container of the service that mounts one of the volumes. */
function taskOf(
  table: ContainerTable,
  { service, volume }: SnapshotHook,
  { volumes }: SnapshotRequest,
): ContainerEntry | undefined {
  const names = volume ? [volume] : volumes.map(({ name }) => name);
  const writes = ({ record }: ContainerEntry) =>
    Number(record.mounts.some(({ name, readWrite }) => readWrite && name === volume));
  return table
    .all()
    .filter(({ active, record }) => active && record.taskId !== '')
    .filter(({ record }) => record.config.Labels?.[SERVICE_LABEL] === service)
    .filter(({ record }) => names.some((name) => volumesOf(record).includes(name)))
    .sort((a, b) => writes(b) - writes(a) || a.record.createdAt - b.record.createdAt)[0];
}

async function runHook(
  { execs, table }: HookComponents,
  name: 'before' | 'after',
  { command, containerId, purpose = '', service, timeoutMs }: HookCall,
  signal: AbortSignal,
): Promise<void> {
  if (command.length === 0) return;
  const failure = (problem: string, detail: string, hint: string) => {
    // One line: findings take further lines for the remedy, which is not redacted.
    const cause = detail.replace(/\s*\n\s*/g, '; ');
    const message = `the "${name}" snapshot hook of service ${service} ${problem}${cause && `: ${cause}`}`;
    return new SwarmError('SWM_FAILED_PRECONDITION', message, { hint });
  };
  const tryIt = 'Check that the command works in the task.';
  const config = { Env: [`SWARM_SNAPSHOT_PURPOSE=${purpose}`] };
  const options = { config, timeoutMs, maxBytes: OUTPUT_BYTES, isHook: true, signal };
  const { exitCode, output, timedOut } = await execs
    .probe(table.get(containerId), command, options)
    .catch((error: unknown) => {
      throw failure('did not start', errorMessage(error), tryIt);
    });
  signal.throwIfAborted();
  if (timedOut) {
    const hint = "Raise timeout in the volume's x-snapshot, or --snapshot-timeout.";
    throw failure(`timed out after ${formatDuration(timeoutMs)}`, output.trim(), hint);
  }
  if (exitCode !== 0) throw failure(`exited with code ${exitCode}`, output.trim(), tryIt);
}
