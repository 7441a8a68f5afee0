import { type ChildProcess, fork } from 'node:child_process';
import { extname } from 'node:path';
import { Readable } from 'node:stream';
import { onAbort } from '../../../../common/async/abort.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { atNormalPriority } from '../../../../common/system/process/priority.ts';
import type { Reply } from './reply.ts';

/** Beside this module in the sources, in dist/ and in the bundle. */
const PROGRAM = new URL(`./fs-helper-main${extname(import.meta.url)}`, import.meta.url);

/** One operation in a child process. */
export class HelperProcess {
  /** Rejects if the process ends without a reply, or if its input fails. */
  readonly reply: Promise<Reply>;
  /** Resolves once the process can no longer change anything. */
  readonly done: Promise<void>;
  readonly #child: ChildProcess;

  constructor(
    request: { readonly name: string; readonly args: unknown },
    input?: AsyncIterable<Buffer>,
    program: URL = PROGRAM,
  ) {
    const child = atNormalPriority(() =>
      fork(program, { stdio: ['pipe', 'pipe', 'ignore', 'ipc'], serialization: 'advanced' }),
    );
    this.#child = child;
    this.done = new Promise((resolve) => {
      for (const event of ['message', 'exit', 'error']) child.on(event, () => resolve());
    });
    this.reply = new Promise((resolve, reject) => {
      const fail = (why: string) =>
        reject(new SwarmError('SWM_INTERNAL', `filesystem helper for ${request.name}: ${why}`));
      child.once('message', resolve);
      child.on('error', (error) => fail(error.message));
      child.once('close', (code, signal) => fail(`exited with ${signal ?? code}`));
      if (!input || !child.stdin) return;
      // The helper may reply before it has read everything.
      child.stdin.on('error', () => {});
      Readable.from(input).on('error', reject).pipe(child.stdin);
    });
    this.reply.catch(() => {});
    // `send` is missing if the spawn ran out of descriptors.
    child.send?.(request);
  }

  /** The operation's stdout. Fails with the reason of `signal` when that aborts. */
  async *output(signal: AbortSignal): AsyncGenerator<Buffer> {
    const { stdout } = this.#child;
    if (!stdout) return;
    stdout.on('error', () => {});
    const forget = onAbort(signal, () => stdout.destroy(signal.reason));
    try {
      yield* stdout;
    } finally {
      forget();
    }
  }

  /** A process in uninterruptible sleep survives SIGKILL, so nothing here may wait for it. */
  kill(): void {
    const child = this.#child;
    child.kill('SIGKILL');
    child.stdin?.destroy();
    child.stdout?.destroy();
    child.channel?.unref();
    child.unref();
  }
}
