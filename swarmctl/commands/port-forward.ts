import { once, setMaxListeners } from 'node:events';
import type { Socket } from 'node:net';
import type { Command } from 'commander';
import type { ServiceObject } from '../../common/api/docker/objects.ts';
import { systemClock } from '../../common/async/clock.ts';
import { PORT_FORWARD_LIMITS } from '../../common/limits/port-forward.ts';
import { resetSocket } from '../../common/port-forward/channel.ts';
import { CliError } from '../base/cli-error.ts';
import { isNotFound } from '../client/client.ts';
import { type Context, describeError, print } from '../output/context.ts';
import { Forwarder, type Selector } from '../port-forward/forwarder.ts';
import { type LoopbackListener, listenOnLoopback } from '../port-forward/listen.ts';
import { type PortMapping, parseMappings } from '../port-forward/mappings.ts';
import { findMember, indexOption, requireMember } from '../stack/members.ts';
import {
  addProjectOptions,
  findProjectStack,
  namesProject,
  type ProjectFlags,
} from '../stack/project.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];

export function register(program: Command, context: Context): void {
  const command = program
    .command('port-forward')
    .description("Forward local ports to a service's TCP ports, which need not be published")
    .argument('<service>', "its name, or its short name in the project's Compose file")
    .argument('<port...>', 'LOCAL:REMOTE, PORT for the same number, or :REMOTE for any free port')
    .addOption(indexOption());
  addProjectOptions(command).action(
    async (word: string, ports: string[], flags: ProjectFlags & { index?: number }) => {
      const mappings = parseMappings(ports);
      const service = await serviceName(context, word, flags);
      await forward(context, { service, index: flags.index }, mappings);
    },
  );
}

/** The project's service takes precedence over another of the same name. */
async function serviceName(context: Context, word: string, flags: ProjectFlags): Promise<string> {
  const stack = await findProjectStack(context, flags);
  if (stack && (namesProject(flags) || findMember(stack, word)))
    return requireMember(stack, word).Name;
  if (word === '') throw new CliError('the service name is empty');
  try {
    return (await context.api.get<ServiceObject>(`/services/${encodeURIComponent(word)}`)).Spec
      .Name;
  } catch (error) {
    // The stack's error lists its services.
    if (stack && isNotFound(error)) requireMember(stack, word);
    throw error;
  }
}

async function forward(
  context: Context,
  selector: Selector,
  mappings: readonly PortMapping[],
): Promise<void> {
  const ended = new AbortController();
  const { signal } = ended;
  // Each connection that waits for a task listens to it.
  setMaxListeners(0, signal);
  const stop = () => ended.abort();
  const report = (message: string) => signal.aborted || context.err.write(`${message}\n`);
  let failure: unknown;
  const forwarder = new Forwarder({
    api: await context.api.ofCluster(),
    clock: systemClock,
    selector,
    ports: [...new Set(mappings.map(({ remote }) => remote))],
    signal,
    report,
    fail(error) {
      failure = error;
      stop();
    },
  });
  const sockets = new Set<Socket>();
  const accept = (port: number, socket: Socket) => {
    const refuse = (reason: string) => {
      report(`A connection to port ${port} failed: ${reason}`);
      resetSocket(socket);
    };
    const { max, hint } = PORT_FORWARD_LIMITS.connections;
    socket.on('error', () => {}).once('close', () => sockets.delete(socket));
    if (sockets.size >= max) return refuse(`the limit is ${max} open connections. ${hint}`);
    sockets.add(socket);
    forwarder.forward(port, socket).catch((error) => refuse(describeError(error)));
  };
  const listeners: LoopbackListener[] = [];
  try {
    const lines: string[] = [];
    for (const mapping of mappings) {
      const listener = await listenOnLoopback(mapping, (socket) => accept(mapping.remote, socket));
      listeners.push(listener);
      lines.push(
        ...listener.addresses.map(
          (address) => `Forwarding ${address} -> ${selector.service}:${mapping.remote}`,
        ),
      );
    }
    await forwarder.start();
    for (const name of SIGNALS) context.signals.on(name, stop);
    print(context, lines.join('\n'));
    report('Press Ctrl+C to stop.');
    if (!signal.aborted) await once(signal, 'abort');
    if (failure) throw failure;
  } finally {
    stop();
    for (const name of SIGNALS) context.signals.off(name, stop);
    for (const listener of listeners) listener.close();
    for (const socket of sockets) {
      resetSocket(socket);
      socket.destroy();
    }
  }
}
