import type { IncomingMessage } from 'node:http';
import {
  LOG_FEATURES_HEADER,
  type LogAnnotation,
} from '../../../common/docker/logs/annotations.ts';
import { CliError } from '../../base/cli-error.ts';
import { copyOutput, frames, write } from '../../container/copy-output.ts';
import { toTimestamp } from '../../options/time-range.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { formatLine, type LineFlags, parseLine, TaskPrefixes } from './log-lines.ts';

export interface LogsFlags extends LineFlags {
  /** Sidecar names, and `MAIN_CONTAINER`; for a stack, each after `SERVICE/`. Default: all. */
  containers?: readonly string[] | undefined;
  /** The full names of a stack's services. Default: all. */
  services?: readonly string[] | undefined;
  follow?: boolean;
  grep?: string;
  raw?: boolean;
  since?: string;
  tail: string;
  until?: string;
}

export function requestLogs(
  context: Context,
  path: string,
  flags: LogsFlags,
): Promise<IncomingMessage> {
  const now = Date.now();
  return context.api.stream('GET', path, {
    query: {
      services: flags.services?.join(','),
      containers: flags.containers?.join(','),
      stdout: 1,
      stderr: 1,
      annotate: 1,
      details: flags.raw && !flags.details ? undefined : 1,
      follow: flags.follow ? 1 : undefined,
      grep: flags.grep,
      since: toTimestamp(flags.since, now),
      until: toTimestamp(flags.until, now),
      tail: flags.tail,
      timestamps: flags.timestamps ? 1 : undefined,
    },
  });
}

/** `source` says whether the tasks have a TTY, and how wide slot numbers are. */
export async function printLogs(
  context: Context,
  answer: IncomingMessage,
  flags: LogsFlags,
  source: { readonly tty: boolean; readonly highestSlot: number },
): Promise<void> {
  if (answer.headers[LOG_FEATURES_HEADER] === undefined) {
    const refusal = refusalOfOlderDaemon(flags, source.tty);
    if (refusal) {
      answer.destroy();
      throw new CliError(refusal);
    }
    if (source.tty) return copyOutput(context, answer, true);
  }
  const prefixes = new TaskPrefixes(context, flags, source.highestSlot);
  for await (const { stream, data } of frames(answer)) {
    if (stream === 'error') throw new CliError(`Error from daemon in stream: ${data}`);
    if (stream === 'stdin') {
      const note = JSON.parse(data.toString()) as LogAnnotation;
      if (note.Type === 'task') prefixes.learn(note);
      if (note.Type === 'gap') context.err.write(`WARNING: ${escapeLine(note.Message)}\n`);
      continue;
    }
    const line = flags.raw ? undefined : parseLine(data, flags.timestamps ?? false);
    const text = line ? formatLine(line, await prefixes.of(line), flags) : data;
    await write(stream === 'stderr' ? context.err.raw : context.out.raw, text);
  }
}

/** Such a daemon ignores `grep`, and sends a TTY's output without frames. */
function refusalOfOlderDaemon({ grep, raw }: LogsFlags, tty: boolean): string | undefined {
  if (grep)
    return '--grep requires swarmd 0.4.0 or later on the manager: upgrade it, or pipe the output to grep';
  return tty && !raw ? 'tty service logs only supported with --raw' : undefined;
}
