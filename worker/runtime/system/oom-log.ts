// systemd removes a scope's cgroup, with its OOM counter, as soon as the last process has exited. That often
// happens before containerd or the daemon reads it. The kernel logs the kill before the victim can exit.
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { errorCode } from '../../../common/base/system-errors.ts';

const KMSG = '/dev/kmsg';
/** The kernel's limit for one record. */
const RECORD_BYTES = 8192;
const RECORDS_PER_TURN = 256;
const KILLS_MAX = 2_000;
/** Programs can log too, but only with a facility, which makes the priority 8 or more. */
const RECORD = /^(\d+),(\d+),[^;]*;(.*)/;
const PRIORITY_MAX = 7;
/** This line is rate-limited. */
const SUMMARY = /^oom-kill:.*?,task_memcg=([^,]*),/;
const VICTIM = /^[^:]*out of memory[^:]*: Killed process (\d+) /i;

interface OomKill {
  readonly sequence: number;
  readonly cgroup?: string;
  readonly pid?: number;
}

export interface ContainerRun {
  readonly id: string;
  /** Of its first process. */
  readonly pid: number;
  /** `position` before its start, if that is known. */
  readonly since: number | undefined;
}

/** The next record of the kernel log; undefined at its end. */
type ReadRecord = () => string | undefined;

/** The OOM kills in the kernel log. It is read on demand, and is empty where the daemon may not read it. */
export class OomLog {
  readonly #kills: OomKill[] = [];
  readonly #read: ReadRecord;
  #position = 0;
  #fd: number | undefined;
  #buffer: Buffer | undefined;

  constructor(read?: ReadRecord) {
    this.#read = read ?? (() => this.#readKmsg());
  }

  /** The sequence number of the kernel's next record. Unlike its timestamps, it does not drift. */
  async position(): Promise<number> {
    for (let count = 1, record = this.#read(); record !== undefined; record = this.#read()) {
      this.#note(record);
      if (count++ % RECORDS_PER_TURN === 0) await setImmediate();
    }
    return this.#position;
  }

  /** Whether the OOM killer ended a process of this run. All runs of a container have the same cgroup. */
  async hasKilled({ id, pid, since }: ContainerRun): Promise<boolean> {
    await this.position();
    return this.#kills.some(
      (kill) =>
        kill.sequence >= (since ?? 0) &&
        (kill.pid === pid || (since !== undefined && kill.cgroup?.includes(id))),
    );
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  #note(record: string): void {
    const [, priority, number, text = ''] = RECORD.exec(record) ?? [];
    if (number === undefined) return;
    const sequence = Number(number);
    this.#position = sequence + 1;
    if (Number(priority) > PRIORITY_MAX) return;
    const [cgroup, pid] = [SUMMARY.exec(text)?.[1], VICTIM.exec(text)?.[1]];
    if (cgroup) this.#kills.push({ sequence, cgroup });
    else if (pid) this.#kills.push({ sequence, pid: Number(pid) });
    if (this.#kills.length > KILLS_MAX) this.#kills.shift();
  }

  #readKmsg(): string | undefined {
    try {
      this.#fd ??= openSync(KMSG, constants.O_RDONLY | constants.O_NONBLOCK);
      this.#buffer ??= Buffer.allocUnsafe(RECORD_BYTES);
      return this.#buffer.toString('latin1', 0, readSync(this.#fd, this.#buffer)) || undefined;
    } catch (error) {
      // EPIPE: unread records were overwritten, and the next read continues with the oldest one.
      return errorCode(error) === 'EPIPE' ? '' : undefined;
    }
  }
}
