import { frame } from '../../../common/docker/containers/multiplex.ts';
import type {
  ExitReason,
  GapReason,
  LogAnnotation,
} from '../../../common/docker/logs/annotations.ts';
import type { LogMessage } from '../../../proto/gen/swarm/logs.ts';

export function annotationFrame(annotation: LogAnnotation): Buffer {
  return frame('stdin', Buffer.from(JSON.stringify(annotation)));
}

/** Undefined for a line. */
export function eventOf(message: LogMessage): LogAnnotation | undefined {
  const { context, exit, gap } = message;
  if (gap) return { Type: 'gap', Reason: gap.reason as GapReason, Message: gapText(message) };
  if (!exit) return undefined;
  const [TaskID, Reason] = [context?.taskId ?? '', exit.reason as ExitReason];
  return { Type: 'exit', TaskID, Time: timeOf(message), ExitCode: exit.code, Reason };
}

export function timeOf({ timestamp, timestampNs }: LogMessage): string {
  const text = (timestamp ?? new Date(0)).toISOString();
  return text.replace('Z', `${String(timestampNs).padStart(6, '0')}Z`);
}

function gapText({ context, gap, origin, timestamp }: LogMessage): string {
  const node = `node ${gap?.nodeName}`;
  const service = origin?.serviceName;
  const task = `task ${context?.taskId.slice(0, 12)} of ${service}`;
  // Rounded up, so that `--since` with this time has no gap.
  const seconds = Math.floor((timestamp?.getTime() ?? 0) / 1000) + 1;
  const time = new Date(seconds * 1000).toISOString().replace('.000', '');
  const texts: Record<GapReason, string> = {
    age: `logs of ${service} from before ${time} have expired by age (task-log-max-age on ${node})`,
    size: `logs of ${service} from before ${time} were deleted for a size or count limit, or for disk space (task-log-* on ${node})`,
    rotated: `lines of ${task} from before ${time} were rotated away (log options max-size and max-file, task-log-service-size, or low disk space)`,
    driver: `${service} has tasks with the log driver "none", which keeps no logs`,
    unreadable: `${node} could not read all of the log of ${task}`,
    'node-down': `${node} is down, so any logs that it has are missing`,
    'node-removed': `${node} was removed, and its logs with it, unless "swarmctl cluster remove" saved them`,
    'node-unavailable': `${node} does not respond, so any logs that it has are missing`,
    'node-outdated': `${node} runs a release before 0.4.0, which keeps no logs of removed tasks and cannot search`,
  };
  return texts[gap?.reason as GapReason] ?? `some logs of ${node} are missing`;
}
