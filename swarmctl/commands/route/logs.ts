import type { Command } from 'commander';
import type { ApiAccessLogEntry } from '../../../common/api/routes.ts';
import { STREAM_ERROR_TRAILER } from '../../../common/api/stream-error.ts';
import { CliError } from '../../base/cli-error.ts';
import { type Context, print } from '../../output/context.ts';
import { shortId } from '../../output/human.ts';
import { jsonLines } from '../../output/json-lines.ts';
import { linePrinter } from '../../output/list.ts';

interface LogFlags {
  readonly follow?: boolean;
  readonly format?: string;
  readonly tail: string;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('logs')
    .description(
      'Show the access log of all entry nodes: time, node, client, request, status, size, duration, task, and why the proxy refused the request',
    )
    .argument(
      '[route]',
      'a host for all its routes, or HOST/PATH or a URL for one; all requests by default',
    )
    .option('-f, --follow', 'keep streaming new requests')
    .option('--format <template>', 'output format: a Go template or "json"')
    .option('-n, --tail <lines>', 'number of most recent requests to print, or "all"', '100')
    .action(async (route: string | undefined, { follow, format, tail }: LogFlags) => {
      const show = linePrinter(format, describeEntry);
      const query = { route, tail, follow: follow ? 1 : undefined };
      const response = await context.api.stream('GET', '/routes/logs', { query });
      for await (const entry of jsonLines<ApiAccessLogEntry>(response)) print(context, show(entry));
      const reason = response.trailers[STREAM_ERROR_TRAILER];
      if (reason) throw new CliError(`the daemon ended the access log: ${reason}`);
    });
}

function describeEntry(entry: ApiAccessLogEntry): string {
  const { Time, Node, Client, Method, Host, Path, Status, Bytes, DurationMs, TaskID } = entry;
  const fields = [
    Time,
    Node,
    Client,
    Method,
    Host + Path,
    Status,
    `${Bytes}B`,
    `${DurationMs}ms`,
    shortId(TaskID),
    ...(entry.Reason ? [entry.Reason] : []),
  ];
  return fields.map((field) => field || '-').join(' ');
}
