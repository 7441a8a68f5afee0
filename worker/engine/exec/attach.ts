import type { Duplex } from 'node:stream';
import { SwarmError } from '../../../common/errors.ts';
import { readLog } from '../../runtime/io/log-reader.ts';
import type { ContainerEntry } from '../container/container.ts';
import type { EventBus } from '../events.ts';
import { logSettings } from '../logs/drivers.ts';
import type { AttachOptions, LogLine, LogOptions } from '../types.ts';
import { AttachStream } from './attach-stream.ts';
import { parseDetachKeys } from './detach-keys.ts';

export interface AttachComponents {
  readonly events: EventBus;
  readonly logPath: (id: string) => string;
}

/** Attaches a client to a container's streams, even before it starts. */
export async function attach(
  components: AttachComponents,
  entry: ContainerEntry,
  options: AttachOptions,
): Promise<Duplex> {
  const { config, state } = entry.record;
  if (state.status === 'paused') {
    const message = `container ${entry.id} is paused, unpause the container before attach`;
    throw new SwarmError('SWM_CONFLICT', message);
  }
  if (options.logs) checkKeepsLog(entry);
  const terminal = config.Tty ?? false;
  const wantsInput = options.stdin && (config.OpenStdin ?? false);
  const stream = new AttachStream({
    stdin: wantsInput && options.stream ? entry.stdin : undefined,
    stdout: options.stdout,
    stderr: options.stderr,
    terminal,
    detachKeys: parseDetachKeys(options.detachKeys),
    closesStdin: (config.StdinOnce ?? false) && !terminal,
    onDetach: () => components.events.container('detach', entry.record),
    onClose: () => entry.output.delete(stream),
  });
  if (options.stream) entry.output.add(stream);
  if (options.logs) {
    const { stdout, stderr } = options;
    stream.replay(containerLogs(components, entry, { stdout, stderr, follow: false }));
  }
  if (!options.stream) stream.finish();
  components.events.container('attach', entry.record);
  return stream;
}

/** Reads or follows a container's log. Throws if its log driver keeps none. */
export async function* containerLogs(
  components: AttachComponents,
  entry: ContainerEntry,
  options: LogOptions,
): AsyncGenerator<LogLine> {
  checkKeepsLog(entry);
  yield* readLog(components.logPath(entry.id), entry.run?.log, options);
}

function checkKeepsLog(entry: ContainerEntry): void {
  if (!logSettings(entry.record.hostConfig)) {
    throw new SwarmError(
      'SWM_INVALID_ARGUMENT',
      'configured logging driver does not support reading',
    );
  }
}
