import type { FastifyReply, FastifyRequest } from 'fastify';
import { sleep } from '../../../../common/async/clock.ts';
import { errorMessage, invalid } from '../../../../common/base/errors.ts';
import { frame } from '../../../../common/docker/containers/multiplex.ts';
import type { AttachOptions, LogLine } from '../../../../worker/index.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { isOlderThan } from '../../http/api-version.ts';
import { type LogQuery, logLine, readLogQuery } from '../../http/log-format.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { responseFilter } from '../../http/response-filter.ts';
import {
  clientSignal,
  logReply,
  MULTIPLEXED_STREAM,
  openStream,
  RAW_STREAM,
  streamReply,
} from '../../http/stream-reply.ts';
import { ZERO_TIME } from '../../http/time.ts';
import { serveStream } from '../../http/upgrade.ts';

type Sample = Readonly<Record<string, unknown>>;

const WAIT_CONDITIONS = ['not-running', 'next-exit', 'removed'] as const;
const STATS_INTERVAL_MS = 1_000;

/** Containers of this node: answers that take as long as the container or the client wants. */
export const containerStreamRoutes: RouteGroup = (app, components) => {
  const { engine } = components.node;

  app.post<ByName>('/containers/:name/attach', async (request, reply) => {
    const { config } = engine.get(request.params.name);
    const stream = await engine.attach(request.params.name, attachOptions(request));
    await serveStream(request, reply, config.Tty ? RAW_STREAM : MULTIPLEXED_STREAM, stream);
  });

  app.get<ByName>('/containers/:name/logs', async (request, reply) => {
    const { config, id } = engine.get(request.params.name);
    const query = readLogQuery(request, components.clock.now());
    const { timestamps: _, details: hasDetails, ...options } = query;
    const lines = engine.logs(id, { ...options, signal: clientSignal(reply) });
    const tty = config.Tty ?? false;
    const details = hasDetails ? engine.logDetails(id) : {};
    await logReply(reply, tty, render(lines, { query, details, tty }));
  });

  app.post<ByName>('/containers/:name/wait', (request, reply) => wait(components, request, reply));

  app.get<ByName>('/containers/:name/stats', (request, reply) => stats(components, request, reply));
};

function attachOptions(request: FastifyRequest): AttachOptions {
  const query = new Query(request);
  const detachKeys = query.string('detachKeys');
  return {
    stdin: query.flag('stdin'),
    stdout: query.flag('stdout'),
    stderr: query.flag('stderr'),
    logs: query.flag('logs'),
    stream: query.flag('stream'),
    ...(detachKeys ? { detachKeys } : {}),
  };
}

async function* render(
  lines: AsyncIterable<LogLine>,
  {
    query,
    details,
    tty,
  }: { query: LogQuery; details: Readonly<Record<string, string>>; tty: boolean },
) {
  for await (const { stream, time, data } of lines) {
    const text = logLine(query, { time, details, data });
    yield tty ? text : frame(stream, text);
  }
}

/**
 * The client starts the container only after it has seen the headers, so they are sent as soon as
 * the wait has begun, and the body when it ends.
 */
async function wait(
  { node, logger }: ApiComponents,
  request: FastifyRequest<ByName>,
  reply: FastifyReply,
): Promise<void> {
  const condition = new Query(request).string('condition') || 'not-running';
  const known = WAIT_CONDITIONS.find((name) => name === condition);
  if (!known) throw invalid(`invalid condition: "${condition}"`);
  const { id } = node.engine.get(request.params.name);
  const signal = clientSignal(reply);
  const ended = node.engine.wait(id, known, signal).then(
    ({ exitCode, error }) => ({
      StatusCode: exitCode,
      ...(error ? { Error: { Message: error } } : {}),
    }),
    (failure) => ({ StatusCode: -1, Error: { Message: errorMessage(failure) } }),
  );
  openStream(reply, 'application/json');
  const answer = await ended;
  if (signal.aborted) logger.debug(`the client stopped waiting for container ${id}`);
  else reply.raw.end(`${JSON.stringify(responseFilter(request)?.(answer) ?? answer)}\n`);
}

async function stats(
  { node, clock }: ApiComponents,
  request: FastifyRequest<ByName>,
  reply: FastifyReply,
): Promise<unknown> {
  const query = new Query(request);
  const { id } = node.engine.get(request.params.name);
  const osType = isOlderThan('1.52', request) ? {} : { os_type: 'linux' };
  const read = async () => ({ ...(await node.engine.stats(id)), ...osType });
  const first = await read();
  const streams = !query.has('stream') || query.flag('stream');
  if (!streams && query.flag('one-shot')) return reply.send(withPrevious(first, {}));
  const signal = clientSignal(reply);
  if (!streams) {
    // Rates need two samples.
    await sleep(clock, STATS_INTERVAL_MS, signal);
    return reply.send(withPrevious(await read(), first));
  }
  async function* samples() {
    yield `${JSON.stringify(withPrevious(first, {}))}\n`;
    for (let previous = first; !signal.aborted; ) {
      await sleep(clock, STATS_INTERVAL_MS, signal);
      const sample = await read();
      yield `${JSON.stringify(withPrevious(sample, previous))}\n`;
      previous = sample;
    }
  }
  return streamReply(reply, 'application/json', samples());
}

/**
 * A sample with what the one before it said of the CPU, from which clients compute rates. The first
 * sample has an empty predecessor.
 */
function withPrevious(sample: Sample, previous: Sample): Record<string, unknown> {
  return {
    ...sample,
    preread: previous['read'] ?? ZERO_TIME,
    precpu_stats: previous['cpu_stats'] ?? {
      cpu_usage: { total_usage: 0, usage_in_kernelmode: 0, usage_in_usermode: 0 },
      throttling_data: { periods: 0, throttled_periods: 0, throttled_time: 0 },
    },
  };
}
