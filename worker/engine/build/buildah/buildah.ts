import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { onAbort } from '../../../../common/async/abort.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { failedPrecondition, invalid, type SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { atNormalPriority } from '../../../../common/system/process/priority.ts';
import { isDiskFull } from '../../../runtime/image/store/disk-full.ts';
import { kill } from '../../../runtime/system/processes.ts';
import { FailedStep } from '../failed-step.ts';

/** Time to end the step that runs, before what is left is killed. */
const STOP_TIMEOUT_MS = 10_000;
/** Of what it printed last, for the reason of a failure. */
const KEPT_CHARACTERS = 4096;

const WRONG_PLATFORM =
  'A program of this step may be for another platform: build on a node of that platform, or install an emulator (qemu-user-static).';

export interface BuildahInit {
  /** The executable. */
  readonly program: string;
  /** Images and layers of builds. */
  readonly root: string;
  /** What it need not know after a reboot. */
  readonly runRoot: string;
}

export interface RunOptions {
  /** For temporary files; those of large images do not fit into every /tmp. */
  readonly tmpDir: string;
  /** Gets what it prints, as it comes. */
  readonly output?: (text: string) => void;
  readonly signal?: AbortSignal | undefined;
}

/** The program `buildah`, with a storage of its own. */
export class Buildah {
  readonly #clock: Clock;
  readonly #init: BuildahInit;

  constructor(components: { clock: Clock }, init: BuildahInit) {
    this.#clock = components.clock;
    this.#init = init;
  }

  /**
   * Resolves with what it printed on its standard output. Throws SWM_INVALID_ARGUMENT with the reason
   * when it fails, SWM_FAILED_PRECONDITION when it is not installed, and the signal's reason.
   */
  async run(args: readonly string[], { output, signal, tmpDir }: RunOptions): Promise<string> {
    signal?.throwIfAborted();
    const { program, root, runRoot } = this.#init;
    const storage = [`--root=${root}`, `--runroot=${runRoot}`, '--storage-driver=overlay'];
    const start = () =>
      spawn(program, [...storage, ...args], {
        stdio: ['ignore', 'pipe', 'pipe'],
        env: { PATH: process.env['PATH'], HOME: root, TMPDIR: tmpDir, BUILDAH_LAYERS: 'true' },
        // A group of its own, with all that it starts.
        detached: true,
      });
    const child = atNormalPriority(start);
    let printed = '';
    let problem = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      if (output) output(text);
      else printed += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      // What a step says on its standard error is red, as with other engines.
      output?.(`\x1b[91m${text}\x1b[0m`);
      problem = (problem + text).slice(-KEPT_CHARACTERS);
    });
    const forget = signal && onAbort(signal, () => this.#end(child));
    try {
      const [code] = await once(child, 'close');
      signal?.throwIfAborted();
      if (code !== 0) throw failure(problem);
      return printed;
    } catch (error) {
      throw errorCode(error) === 'ENOENT' ? notInstalled(program) : error;
    } finally {
      forget?.();
    }
  }

  #end(child: ChildProcess): void {
    const { pid } = child;
    if (pid === undefined) return;
    kill(-pid, 'SIGTERM');
    const timer = this.#clock.setTimer(STOP_TIMEOUT_MS, () => kill(-pid, 'SIGKILL'));
    child.once('close', () => timer.cancel());
  }
}

function failure(problem: string): Error {
  const said = reasonIn(problem);
  const [, code] = /exit status (\d+)$/.exec(said) ?? [];
  const reason = /exec format error/i.test(problem) ? `${said}. ${WRONG_PLATFORM}` : said;
  // The full disk may show only in an earlier line than the reason.
  const diskFull = isDiskFull(problem) ? new Error('no space left on device') : undefined;
  if (code !== undefined) return new FailedStep(reason, Number(code), diskFull);
  return diskFull ?? invalid(reason);
}

/** Its last line that is an error; else the last of all. */
function reasonIn(problem: string): string {
  const lines = problem.trim().split('\n');
  const last = lines.findLast((line) => line.startsWith('Error: ')) ?? lines.at(-1);
  return last?.replace('Error: ', '') || 'buildah failed without an error message';
}

function notInstalled(program: string): SwarmError {
  return failedPrecondition(
    `building images requires ${program}, which is not installed on this node`,
    'Install it: apt-get install buildah. Or build elsewhere, and push or load the image.',
  );
}
