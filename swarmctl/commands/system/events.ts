import type { Command } from 'commander';
import { STREAM_ERROR_TRAILER } from '../../../common/api/stream-error.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import { filterOption } from '../../options/parse.ts';
import { SINCE, toTimestamp, UNTIL } from '../../options/time-range.ts';
import { type Context, print } from '../../output/context.ts';
import { jsonLines } from '../../output/json-lines.ts';
import { linePrinter } from '../../output/list.ts';

interface ApiEvent {
  readonly Type: string;
  readonly Action: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  readonly time: number;
  readonly timeNano?: number;
}

interface EventFlags {
  filter: string[];
  format?: string;
  since?: string;
  until?: string;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('events')
    .description('Stream events of this node and, on a manager, of the swarm')
    .option(...filterOption('type, event, container, service, node, …'))
    .option('--format <template>', 'output format: a Go template or "json"')
    .option(...SINCE)
    .option(...UNTIL)
    .action((flags: EventFlags) => events(context, flags));
}

async function events(context: Context, flags: EventFlags): Promise<void> {
  const now = Date.now();
  const show = linePrinter(flags.format, describeEvent);
  const answer = await context.api.stream('GET', '/events', {
    query: {
      since: toTimestamp(flags.since, now),
      until: toTimestamp(flags.until, now),
      ...filtersQuery(flags.filter),
    },
  });
  for await (const event of jsonLines<ApiEvent>(answer)) print(context, show(event));
  const reason = answer.trailers[STREAM_ERROR_TRAILER];
  if (reason) {
    throw new CliError(
      `the daemon ended the event stream: ${reason}. Later events are missing; read the output faster, or narrow it with --filter`,
    );
  }
}

/** 2026-11-21T23:44:00.123456789Z container start 4f6a… (image=nginx, name=web) */
function describeEvent({ Type, Action, Actor, time, timeNano }: ApiEvent): string {
  const attributes = Object.entries(Actor.Attributes ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${key}=${value}`);
  const what = `${timeText(time, timeNano)} ${Type} ${Action} ${Actor.ID}`;
  return attributes.length > 0 ? `${what} (${attributes.join(', ')})` : what;
}

/** Epoch nanoseconds exceed the precision of a number; only microseconds are reliable. */
function timeText(seconds: number, nanoseconds: number | undefined): string {
  const fraction = nanoseconds === undefined ? 0 : nanoseconds - seconds * 1e9;
  const micros = Math.min(Math.max(Math.round(fraction / 1e3), 0), 999_999);
  return new Date(seconds * 1_000)
    .toISOString()
    .replace(/\.000Z$/, `.${String(micros).padStart(6, '0')}000Z`);
}
