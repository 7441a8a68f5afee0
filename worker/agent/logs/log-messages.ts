import type { GapReason } from '../../../common/docker/logs/annotations.ts';
import type { TaskIdentity } from '../../../common/docker/logs/log-selector.ts';
import { SIDECAR_LABEL } from '../../../common/workloads/options/sidecars.ts';
import { type LogMessage, LogStream } from '../../../proto/gen/swarm/logs.ts';
import type { LogLine, TaskExit, TaskLogFacts } from '../../engine/types.ts';

/** A message without data, which the others of the same container extend. */
export function headerOf(task: TaskIdentity & Partial<TaskLogFacts>): LogMessage {
  const { serviceId, nodeId, taskId, serviceName, slot, stack, parent, owner } = task;
  const { details, sidecar, tty = false, createdAt } = task;
  return {
    context: { serviceId, nodeId, taskId },
    origin: { serviceName, slot, stack, parent, owner, tty },
    attrs: { ...details, ...(sidecar && { [SIDECAR_LABEL]: sidecar }) },
    stream: LogStream.UNKNOWN,
    timestamp: createdAt === undefined ? undefined : new Date(createdAt),
    timestampNs: 0,
    data: Buffer.alloc(0),
  };
}

export function lineMessage(header: LogMessage, { stream, time, data }: LogLine): LogMessage {
  return {
    ...header,
    timestamp: new Date(time),
    timestampNs: nanosBelowMilli(time),
    stream: stream === 'stdout' ? LogStream.STDOUT : LogStream.STDERR,
    data,
  };
}

/** The last output is stamped when it is read, which may be after the exit. */
export function exitMessage(
  header: LogMessage,
  { at, code, reason }: TaskExit,
  lastLineAt: number,
): LogMessage {
  return { ...header, timestamp: new Date(Math.max(at, lastLineAt + 1)), exit: { code, reason } };
}

export function gapMessage(header: LogMessage, reason: GapReason, until?: number): LogMessage {
  const timestamp = until === undefined ? undefined : new Date(until);
  return { ...header, timestamp, gap: { reason, nodeName: '' } };
}

/** A Date holds milliseconds; the six digits below them go beside it. */
function nanosBelowMilli(time: string): number {
  const [, fraction = ''] = /\.(\d+)/.exec(time) ?? [];
  return Number(fraction.padEnd(9, '0').slice(3, 9));
}
