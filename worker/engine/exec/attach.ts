import type { Duplex } from 'node:stream';
import { conflict } from '../../../common/base/errors.ts';
import type { EventBus } from '../events.ts';
import type { ContainerLogs } from '../logs/container-logs.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { AttachOptions } from '../types.ts';
import { AttachStream } from './attach-stream.ts';
import { parseDetachKeys } from './detach-keys.ts';

export interface AttachComponents {
  readonly events: EventBus;
  readonly logs: ContainerLogs;
}

/** Attaches a client to a container's streams, even before it starts. */
export async function attach(
  components: AttachComponents,
  entry: ContainerEntry,
  options: AttachOptions,
): Promise<Duplex> {
  const { config, state } = entry.record;
  if (state.status === 'paused') {
    throw conflict(`container ${entry.id} is paused, unpause the container before attach`);
  }
  const { stdout, stderr } = options;
  const history =
    options.logs &&
    components.logs.read(entry.record, entry.run?.log, { stdout, stderr, follow: false });
  const terminal = config.Tty ?? false;
  const wantsInput = options.stdin && (config.OpenStdin ?? false);
  const stream = new AttachStream({
    stdin: wantsInput && options.stream ? entry.stdin : undefined,
    stdout,
    stderr,
    terminal,
    detachKeys: parseDetachKeys(options.detachKeys),
    closesStdin: (config.StdinOnce ?? false) && !terminal,
    onDetach: () => components.events.container('detach', entry.record),
    onClose: () => entry.output.delete(stream),
  });
  if (options.stream) entry.output.add(stream);
  if (history) stream.replay(history);
  if (!options.stream) stream.finish();
  components.events.container('attach', entry.record);
  return stream;
}
