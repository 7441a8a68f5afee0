import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Clock } from '../../../common/async/clock.ts';
import { frame } from '../../../common/docker/multiplex.ts';
import { MAIN_CONTAINER, SIDECAR_LABEL } from '../../../common/docker/sidecars.ts';
import { isSwarmError } from '../../../common/errors.ts';
import { containerIn, type ManagerApi } from '../../../manager/index.ts';
import {
  type LogMessage,
  type LogSelector,
  LogStream,
  type LogSubscriptionOptions,
} from '../../../proto/gen/swarm/logs.ts';
import type { TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type { RouteGroup } from '../components.ts';
import { requireManager } from '../guards.ts';
import { type LogQuery, logLine, readLogQuery } from '../http/log-format.ts';
import type { ById } from '../http/params.ts';
import { Query } from '../http/query.ts';
import { clientSignal, logReply } from '../http/stream-reply.ts';
import { lookUp } from '../lookup.ts';

/** Logs of services and tasks, wherever in the swarm they run. */
export const serviceLogRoutes: RouteGroup = (app, { node, clock }) => {
  app.get<ById>('/services/:id/logs', async (request, reply) => {
    const manager = requireManager(node);
    const service = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
    const selector = { serviceIds: [service.id], nodeIds: [], taskIds: [] };
    await sendLogs({ manager, clock, request, reply }, selector, service.spec?.task);
  });

  app.get<ById>('/tasks/:id/logs', async (request, reply) => {
    const manager = requireManager(node);
    const task = await manager.read((tx) => lookUp(tx, 'task', request.params.id));
    const selector = { serviceIds: [], nodeIds: [], taskIds: [task.id] };
    await sendLogs({ manager, clock, request, reply }, selector, task.spec);
  });
};

interface LogsContext {
  manager: ManagerApi;
  clock: Clock;
  request: FastifyRequest;
  reply: FastifyReply;
}

async function sendLogs(
  { manager, clock, request, reply }: LogsContext,
  selector: LogSelector,
  spec: TaskSpec | undefined,
): Promise<void> {
  const query = readLogQuery(request, clock.now());
  const options = optionsOf(query);
  const tty = containerIn(spec)?.tty ?? false;
  const messages = manager.subscribeLogs({ selector, options }, clientSignal(reply));
  const names = new Query(request).string('containers');
  const output = lines(names ? ofContainers(messages, names.split(',')) : messages, query, tty);
  await logReply(reply, tty, tty ? endingInWarning(output) : output);
}

async function* ofContainers(messages: AsyncIterable<LogMessage>, names: readonly string[]) {
  for await (const message of messages)
    if (names.includes(message.attrs[SIDECAR_LABEL] ?? MAIN_CONTAINER)) yield message;
}

/** A TTY's stream has no error frames, so its last line names the nodes whose logs are missing. */
async function* endingInWarning(output: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* output;
  } catch (error) {
    if (!isSwarmError(error, 'SWM_UNAVAILABLE')) throw error;
    yield Buffer.from(`${error.message}\r\n`);
  }
}

/** One frame for each line: the client reads the details and the message of one line from it. */
async function* lines(messages: AsyncIterable<LogMessage>, query: LogQuery, tty: boolean) {
  for await (const message of messages) {
    if (query.until !== undefined && (message.timestamp?.getTime() ?? 0) > query.until) continue;
    const text = logLine(query, {
      time: timeOf(message),
      details: detailsOf(message),
      data: Buffer.from(message.data),
    });
    yield tty ? text : frame(message.stream === LogStream.STDERR ? 'stderr' : 'stdout', text);
  }
}

function optionsOf(query: LogQuery): LogSubscriptionOptions {
  const streams = [
    ...(query.stdout ? [LogStream.STDOUT] : []),
    ...(query.stderr ? [LogStream.STDERR] : []),
  ];
  return {
    streams,
    follow: query.follow,
    // The wire has 0 for all lines and -n-1 for the last n.
    tail: query.tail === undefined ? 0 : -query.tail - 1,
    ...(query.since === undefined ? {} : { since: new Date(query.since) }),
  };
}

function detailsOf({ context, attrs }: LogMessage): Record<string, string> {
  return {
    ...attrs,
    'com.docker.swarm.node.id': context?.nodeId ?? '',
    'com.docker.swarm.service.id': context?.serviceId ?? '',
    'com.docker.swarm.task.id': context?.taskId ?? '',
  };
}

function timeOf({ timestamp, timestampNs }: LogMessage): string {
  const text = (timestamp ?? new Date(0)).toISOString();
  return text.replace('Z', `${String(timestampNs).padStart(6, '0')}Z`);
}
