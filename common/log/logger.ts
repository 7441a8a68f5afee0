import { isNativeError } from 'node:util/types';
import { type ChildLoggerOptions, type LogFn, type Logger, pino, symbols } from 'pino';
import { type LogReader, logLine } from './line.ts';
import { LogOutput } from './output.ts';
import { type LogFields, logValue } from './value.ts';

export type { Logger };

type LogSink = Pick<LogOutput, 'write'>;

const STDOUT = 1;
const RESERVED_FIELDS = ['level', 'time', 'hasOwnProperty'];
const unflushed = new Set<LogOutput>();

/**
 * The process's logger, on standard output by default; modules take a child with `{ module }`. To set
 * its `level` later is to set theirs. It accepts any value and never throws.
 */
export function createLogger(
  level: string,
  reader: LogReader = 'program',
  output: LogSink = standardOutput(reader),
): Logger {
  const logger = pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      // `logValue` has already serialized errors.
      serializers: { err: (error: unknown) => error },
      hooks: { logMethod },
      onChild: keepInnermostModule,
    },
    { write: (json) => output.write(formatted(json, reader)) },
  );
  // Children inherit from their parent, so this covers all of them.
  const { child } = logger;
  return Object.assign(logger, {
    child(this: Logger, bindings: unknown, options?: ChildLoggerOptions): Logger {
      return Reflect.apply(child, this, [fieldsOf(bindings), options]);
    },
  });
}

/** For tests and tools that want silence. */
export const silentLogger: Logger = pino({ level: 'silent' });

function formatted(json: string, reader: LogReader): string {
  return reader === 'program' ? json : logLine(json, reader);
}

function standardOutput(reader: LogReader): LogSink {
  const output = new LogOutput(STDOUT, (dropped) => {
    const msg = 'dropped log events: standard output was full or stalled';
    const event = { level: 40, time: new Date().toISOString(), dropped, msg };
    return formatted(`${JSON.stringify(event)}\n`, reader);
  });
  if (unflushed.size === 0) process.once('exit', flushAll);
  unflushed.add(output);
  return output;
}

function flushAll(): void {
  for (const output of unflushed) output.flushSync();
}

/** Gives pino plain data only: it throws on much else. */
function logMethod(this: Logger, args: readonly unknown[], method: LogFn): void {
  const hasFields = typeof args[0] === 'object' || args[0] === undefined;
  const rest = args.slice(hasFields ? 1 : 0).map(logValue);
  try {
    Reflect.apply(method, this, [hasFields ? fieldsOf(args[0]) : {}, ...rest]);
  } catch {
    // A child's serializer or a placeholder in the message failed.
    Reflect.apply(method, this, [{ event: rest[0] }, 'could not format a log event']);
  }
}

function fieldsOf(value: unknown): LogFields {
  const copy = logValue(value) ?? {};
  if (typeof copy !== 'object' || Array.isArray(copy)) return { value: copy };
  if (isNativeError(value)) return { err: copy };
  // pino would write these twice, or mistake them for its own.
  for (const name of RESERVED_FIELDS) {
    if (!Object.hasOwn(copy, name)) continue;
    copy[`${name}_`] = copy[name];
    delete copy[name];
  }
  return copy;
}

/** pino would write the `module` of every logger that this one descends from. */
function keepInnermostModule(child: Logger): void {
  const inner = child as Logger & { [symbols.chindingsSym]: string };
  const written = inner[symbols.chindingsSym];
  if (written.indexOf(',"module":') === written.lastIndexOf(',"module":')) return;
  const bindings = child.bindings();
  inner[symbols.chindingsSym] = '';
  child.setBindings(bindings);
}
