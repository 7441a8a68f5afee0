import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import { errorMessage, isBug } from '../../common/base/errors.ts';
import { withComposeKeys } from '../../common/stacks/plan-keys.ts';
import { type ApiClient, ApiError } from '../client/client.ts';
import type { TextOutput } from './text-output.ts';

/** Standard input: a terminal can be made to pass on every key. */
export interface Input extends Readable {
  readonly isTTY?: boolean;
  setRawMode?(on: boolean): unknown;
}

export interface TargetFlags {
  readonly host?: readonly string[];
  readonly context?: string;
}

/** What a command works with: the node's API, and the process it runs in. */
export interface Context {
  readonly api: ApiClient;
  /** The global options that chose `api`. */
  readonly targetFlags?: TargetFlags;
  readonly input: Input;
  readonly out: TextOutput;
  readonly err: TextOutput;
  /** True when `out` is a terminal: progress may redraw lines. */
  readonly isTerminal: boolean;
  readonly env: NodeJS.ProcessEnv;
  /** Emits the signals that this process gets, by name. */
  readonly signals: EventEmitter;
  /** How the process will exit unless something is thrown. */
  readonly exit: { code: number; lastError?: unknown };
}

/** The part of a context that code needs to read the environment and warn. */
export interface Caller {
  readonly env: NodeJS.ProcessEnv;
  readonly err: Pick<TextOutput, 'write'>;
}

export function print(context: Context, text: string): void {
  context.out.write(`${text}\n`);
}

/** For commands that take several names: does each, reports each failure, fails if any did. */
export async function forEachName(
  context: Context,
  names: readonly string[],
  action: (name: string) => Promise<void>,
): Promise<void> {
  let failed = false;
  for (const name of names) {
    try {
      await action(name);
    } catch (error) {
      failed = true;
      context.exit.lastError = error;
      context.err.write(`${describeError(error)}\n`);
    }
  }
  if (failed) context.exit.code = 1;
}

export function describeError(error: unknown): string {
  if (error instanceof ApiError) {
    return withErrorCode(`Error response from daemon: ${withComposeKeys(error.message)}`, error);
  }
  if (isConnectionLost(error))
    return 'the connection to swarmd was lost before the response was complete';
  const hint = isBug(error) ? ' (probably a bug in swarmctl: --debug prints the stack)' : '';
  return errorMessage(error) + hint;
}

/** The code goes on its own line, so that scripts can still match Docker's lines exactly. */
export function withErrorCode(text: string, { code }: ApiError): string {
  return code ? `${text}\nError code: ${code}` : text;
}

/** The daemon died or restarted during a response. */
export function isConnectionLost(error: unknown): boolean {
  return ['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException | undefined)?.code ?? '');
}
