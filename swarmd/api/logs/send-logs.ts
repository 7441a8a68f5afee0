import type { FastifyReply, FastifyRequest } from 'fastify';
import { isAllowed } from '../../../common/api/access/roles.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { invalid, isSwarmError } from '../../../common/base/errors.ts';
import { frame } from '../../../common/docker/containers/multiplex.ts';
import { LOG_FEATURES_HEADER } from '../../../common/docker/logs/annotations.ts';
import { grepPattern } from '../../../common/docker/logs/grep-pattern.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { TASK_LOG_LIMITS } from '../../../common/limits/task-logs.ts';
import { MAIN_CONTAINER, SIDECAR_LABEL } from '../../../common/workloads/options/sidecars.ts';
import { type ManagerApi, nodeName, requireLevel } from '../../../manager/index.ts';
import {
  type LogMessage,
  type LogSelector,
  LogStream,
  type LogSubscriptionOptions,
} from '../../../proto/gen/swarm/logs.ts';
import { restrictedAccess } from '../access/access.ts';
import { ownerOfLog } from '../access/removed-logs.ts';
import { type LogQuery, logLine, readLogQuery } from '../http/log-format.ts';
import { Query } from '../http/query.ts';
import { clientSignal, logReply } from '../http/stream-reply.ts';
import { annotationFrame, eventOf, timeOf } from './annotations.ts';

/** An older leader would drop the pattern, and relay every line. */
const GREP = { name: 'searching logs', level: 4, scope: 'managers' } as const;

export interface LogsContext {
  readonly manager: ManagerApi;
  readonly clock: Clock;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

export interface LogTarget {
  readonly selector: LogSelector;
  readonly tty: boolean;
  /** Set where the guard has not judged the owner of each selected task. */
  readonly checksOwners?: boolean;
}

/** Streams the selected logs. Throws for a bad query, before the response begins. */
export async function sendLogs(context: LogsContext, target: LogTarget): Promise<void> {
  const { manager, request, reply } = context;
  const query = readLogQuery(request, context.clock.now());
  const options = optionsOf(context, query);
  const isWanted = filterOf(context, query, target);
  const tty = target.tty && !options.annotates;
  const messages = manager.subscribeLogs(
    { selector: target.selector, options },
    clientSignal(reply),
  );

  /** One frame for each line: the client reads the details and the message of one line from it. */
  async function* output(): AsyncGenerator<Buffer> {
    const announced = new Set<string>();
    for await (const message of messages) {
      if (!isWanted(message)) continue;
      const { context: task, origin } = message;
      if (options.annotates && task && origin && !message.gap && !announced.has(task.taskId)) {
        announced.add(task.taskId);
        const NodeName = manager.readLocal(
          (tx) => tx.get('node', task.nodeId)?.spec?.annotations?.name || nodeName(tx, task.nodeId),
        );
        const { serviceName: ServiceName, slot: Slot } = origin;
        yield annotationFrame({ Type: 'task', TaskID: task.taskId, ServiceName, Slot, NodeName });
      }
      const event = eventOf(message);
      if (event) {
        if (options.annotates) yield annotationFrame(event);
        continue;
      }
      const text = logLine(query, {
        time: timeOf(message),
        details: detailsOf(message),
        data: Buffer.from(message.data),
      });
      yield tty ? text : frame(message.stream === LogStream.STDERR ? 'stderr' : 'stdout', text);
    }
  }
  reply.header(LOG_FEATURES_HEADER, 'annotate, grep, until');
  await logReply(reply, tty, tty ? endingInWarning(output()) : output());
}

/** The comma-separated names of a query parameter. */
export function namesIn(request: FastifyRequest, key: string): string[] {
  const names = new Query(request).string(key).split(',').filter(Boolean);
  checkLimit(TASK_LOG_LIMITS.names, key, names.length);
  return names;
}

function optionsOf(
  { clock, manager, request }: LogsContext,
  query: LogQuery,
): LogSubscriptionOptions {
  const { since, until } = query;
  if (since !== undefined && until !== undefined && until < since)
    throw invalid(
      'until is before since',
      'For the hour before the last, use --since 2h --until 1h.',
    );
  const grep = new Query(request).string('grep');
  if (grep) {
    grepPattern(grep);
    manager.readLocal((tx) => requireLevel(tx, GREP));
  }
  const isDocker = request.headers['user-agent']?.startsWith('Docker-Client/') === true;
  return {
    streams: [
      ...(query.stdout ? [LogStream.STDOUT] : []),
      ...(query.stderr ? [LogStream.STDERR] : []),
    ],
    follow: query.follow && (until ?? Infinity) > clock.now(),
    // The wire has 0 for all lines and -n-1 for the last n.
    tail: query.tail === undefined ? 0 : -query.tail - 1,
    ...(since !== undefined && { since: new Date(since) }),
    ...(until !== undefined && { until: new Date(until) }),
    ...(grep && { grep }),
    annotates: new Query(request).flag('annotate'),
    // The Docker CLI inspects the task of each line that has details, and fails on one that is gone.
    storedTasksOnly: isDocker && query.details,
  };
}

function filterOf(
  { manager, request }: LogsContext,
  { until = Infinity }: LogQuery,
  { checksOwners }: LogTarget,
): (message: LogMessage) => boolean {
  const names = new Set(namesIn(request, 'containers'));
  const caller = checksOwners ? restrictedAccess(request)?.caller : undefined;
  const isReadable = (message: LogMessage) =>
    !caller ||
    !message.context ||
    isAllowed(
      caller,
      'logs',
      manager.readLocal((tx) => ownerOfLog(tx, message)),
    );
  const isNamed = ({ attrs, origin }: LogMessage) => {
    const name = attrs[SIDECAR_LABEL] ?? MAIN_CONTAINER;
    const service = origin?.parent || origin?.serviceName;
    // Nodes of older releases do not name the service.
    const isOfAny = () => !origin && [...names].some((one) => one.endsWith(`/${name}`));
    return names.size === 0 || names.has(name) || names.has(`${service}/${name}`) || isOfAny();
  };
  // Nodes of older releases ignore `until`.
  const isInRange = ({ timestamp }: LogMessage) => (timestamp?.getTime() ?? 0) <= until;
  return (message) =>
    isReadable(message) && (message.gap !== undefined || (isNamed(message) && isInRange(message)));
}

/** A TTY's stream has no error frames, so its last line says why lines are missing. */
async function* endingInWarning(output: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* output;
  } catch (error) {
    if (!isSwarmError(error, 'SWM_UNAVAILABLE', 'SWM_INVALID_ARGUMENT')) throw error;
    yield Buffer.from(`${error.message}\r\n`);
  }
}

function detailsOf({ context, attrs }: LogMessage): Record<string, string> {
  return {
    ...attrs,
    'com.docker.swarm.node.id': context?.nodeId ?? '',
    'com.docker.swarm.service.id': context?.serviceId ?? '',
    'com.docker.swarm.task.id': context?.taskId ?? '',
  };
}
