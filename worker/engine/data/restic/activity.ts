import { readdir, readFile } from 'node:fs/promises';
import { statFields } from '../../../../common/system/process/process-stat.ts';

export interface Activity {
  /** Read and written so far, on files, pipes and sockets. */
  readonly ioBytes: number;
  /** A thread uses a CPU, or waits for one. */
  readonly isRunnable: boolean;
}

/** More than the wakeups and keepalives of an idle restic within a stall timeout. */
const IDLE_BYTES = 16 * 1024;
/** An idle process is runnable now and then, for its timers. */
const BUSY_SAMPLES = 3;
const TIMES = /^\[[\d:]+\]|"seconds_\w+":\d+,?/g;

/** restic's own progress stands still while it uploads a pack, so its I/O and CPU use count too. */
export class StallDetector {
  #ioBytes = 0;
  #runnableSamples = 0;
  #status = '';
  #idleSamples = 0;

  noteStatus(line: string): void {
    const status = line.replace(TIMES, '');
    if (status !== this.#status) this.#idleSamples = 0;
    this.#status = status;
  }

  /** Returns the number of samples since the last progress. */
  sample({ ioBytes, isRunnable }: Activity): number {
    this.#runnableSamples = isRunnable ? this.#runnableSamples + 1 : 0;
    const isWorking = ioBytes - this.#ioBytes > IDLE_BYTES || this.#runnableSamples >= BUSY_SAMPLES;
    if (isWorking) this.#ioBytes = ioBytes;
    this.#idleSamples = isWorking ? 0 : this.#idleSamples + 1;
    return this.#idleSamples;
  }
}

/** Includes the children of its main thread, since restic may be the child of `unshare`. */
export async function activityOf(pid: number): Promise<Activity> {
  const read = (path: string) => readFile(`/proc/${pid}/${path}`, 'utf8').catch(() => '');
  const [, rchar = 0, wchar = 0] = /rchar: (\d+)\nwchar: (\d+)/.exec(await read('io')) ?? [];
  let ioBytes = Number(rchar) + Number(wchar);
  let isRunnable = false;
  for (const thread of await readdir(`/proc/${pid}/task`).catch(() => []))
    isRunnable ||= statFields(await read(`task/${thread}/stat`))(3) === 'R';
  for (const child of (await read(`task/${pid}/children`)).match(/\d+/g) ?? []) {
    const activity = await activityOf(Number(child));
    ioBytes += activity.ioBytes;
    isRunnable ||= activity.isRunnable;
  }
  return { ioBytes, isRunnable };
}
