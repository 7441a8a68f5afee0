/** The client's side of a one-off job. The managers remove the job when its status stream closes. */

import type { RunRequest, RunStatus } from '../../common/api/stacks/commands.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { CliError } from '../base/cli-error.ts';
import { EXIT_NOT_RUN, startExitCode } from '../container/create.ts';
import { runInForeground } from '../container/foreground.ts';
import { containerPath } from '../container/paths.ts';
import { proxySignals } from '../container/session.ts';
import { startWaiting } from '../container/wait.ts';
import { type Context, print } from '../output/context.ts';
import { jsonLines } from '../output/json-lines.ts';
import { escapeLine } from '../output/text-output.ts';
import { onAllNodes } from './members.ts';

/** Resolves with the next status that has one of the states. Rejects if the job fails first. */
type Until = (...states: RunStatus['State'][]) => Promise<RunStatus>;

/** PID 1 ignores the signals that it has no handler for. */
const INTERRUPTS_TO_KILL = 3;

export async function runOneOff(
  context: Context,
  serviceId: string,
  body: RunRequest,
): Promise<void> {
  const answer = await context.api.stream('POST', `/services/${serviceId}/run`, { body });
  const until = follow(context, jsonLines<RunStatus>(answer));
  try {
    if (body.Detach) return print(context, (await until('running', 'exited')).Name);
    const job = await until('ready');
    context.exit.code = await attach(await onAllNodes(context), job, body, until);
    // So that the caller's next command no longer sees the job.
    await context.api.delete(`/services/${job.ID}`).catch(() => undefined);
  } finally {
    answer.destroy();
  }
}

function follow({ err }: Context, lines: AsyncGenerator<RunStatus>): Until {
  let shown: string | undefined;
  const lost = (cause: unknown): never => {
    throw new CliError(
      `lost the connection to the manager, which ends the command: ${errorMessage(cause)}`,
      EXIT_NOT_RUN,
    );
  };
  return async (...states) => {
    for (;;) {
      const status: RunStatus =
        (await lines.next().catch(lost)).value ?? lost('it closed the stream');
      const { State, Message, Name } = status;
      if (states.includes(State)) return status;
      if (State === 'failed')
        throw new CliError(
          escapeLine(`${Name} failed: ${Message}`),
          startExitCode(new Error(Message)),
        );
      if (Message && Message !== shown) err.write(`Waiting: ${escapeLine(Message)}\n`);
      shown = Message;
    }
  };
}

async function attach(
  context: Context,
  { ID, ContainerID = '' }: RunStatus,
  body: RunRequest,
  until: Until,
): Promise<number> {
  const started = until('running', 'exited');
  const failure = started.then(() => until());
  failure.catch(() => {}); // Closing the stream rejects it too.
  let [interrupts, hasExited] = [0, false];
  let stopProxy = () => {};
  const forward = async (received: string) => {
    const signal =
      received === 'SIGINT' && ++interrupts >= INTERRUPTS_TO_KILL ? 'SIGKILL' : received;
    if (signal === 'SIGKILL') stopProxy();
    await started;
    await context.api.post(containerPath(ContainerID, 'kill'), { query: { signal } });
  };
  const code = await runInForeground(context, ContainerID, {
    tty: body.Tty ?? false,
    stdin: body.OpenStdin ?? false,
    stdout: true,
    stderr: true,
    // The command runs before the managers report it, and `forward` covers that time too.
    sigProxy: false,
    failure,
    wait: async () => {
      const waiting = await startWaiting(context, ContainerID, 'next-exit');
      const exited = () => {
        hasExited = true;
      };
      waiting.exitCode.then(exited, () => {});
      return waiting;
    },
    start: async () => {
      if (!body.Tty) stopProxy = proxySignals(context, forward);
      await context.api.post(`/services/${ID}/start`);
      await started;
    },
  }).finally(() => stopProxy());
  if (hasExited) return code;
  throw new CliError(
    'detaching ends the command: use --detach to run it in the background',
    EXIT_NOT_RUN,
  );
}
