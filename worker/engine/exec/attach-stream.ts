import { Duplex } from 'node:stream';
import { frame } from '../../../common/docker/containers/multiplex.ts';
import type { OutputSink } from '../state/output-hub.ts';
import type { StdinGate } from '../state/stdin-gate.ts';
import type { LogLine } from '../types.ts';
import { DetachParser } from './detach-keys.ts';

export interface AttachStreamInit {
  readonly stdin: StdinGate | undefined;
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** Output is raw, and input is scanned for detach keys. */
  readonly terminal: boolean;
  readonly detachKeys: readonly number[];
  /** EOF from the client closes the process's stdin. */
  readonly closesStdin: boolean;
  readonly onDetach: () => void;
  readonly onClose: () => void;
}

/** One client's connection to a process: readable output, writable input. */
export class AttachStream extends Duplex implements OutputSink {
  readonly #init: AttachStreamInit;
  readonly #parser: DetachParser | undefined;
  readonly #waiting: (() => void)[] = [];
  #ended = false;
  /** Live output, buffered while the log is replayed. */
  #held: Buffer[] | undefined;
  #replayed: Promise<void> = Promise.resolve();

  constructor(init: AttachStreamInit) {
    super({ allowHalfOpen: true });
    this.#init = init;
    this.#parser = init.terminal ? new DetachParser(init.detachKeys) : undefined;
  }

  accept(stream: LogLine['stream'], chunk: Buffer): boolean {
    if (this.#ended || this.destroyed || !this.#init[stream]) return true;
    const data = this.#init.terminal ? chunk : frame(stream, chunk);
    if (!this.#held) return this.push(data);
    this.#held.push(data);
    return false;
  }

  /** Sends `lines` before any live output, with backpressure: a log may not fit in memory. */
  replay(lines: AsyncIterable<LogLine>): void {
    this.#held = [];
    this.#replayed = this.#send(lines).catch((error: Error) => void this.destroy(error));
  }

  async #send(lines: AsyncIterable<LogLine>): Promise<void> {
    for await (const { stream, data } of lines) {
      if (this.destroyed) return;
      if (!this.push(this.#init.terminal ? data : frame(stream, data))) await this.#nextRead();
    }
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const data of held) this.push(data);
  }

  drained(): Promise<void> {
    return this.#held ? this.#replayed : this.#nextRead();
  }

  #nextRead(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#ended || this.destroyed) resolve();
      else this.#waiting.push(resolve);
    });
  }

  finish(): void {
    if (this.#ended) return;
    if (this.#held) return void this.#replayed.then(() => this.finish());
    this.#ended = true;
    this.push(null);
    this.#wake();
  }

  /** Ends with an error. As in Docker, it goes to stdout even if the client did not attach that. */
  fail({ message }: Error): void {
    const line = Buffer.from(`${message}\r\n`);
    if (!this.#ended) this.push(this.#init.terminal ? line : frame('stdout', line));
    this.finish();
  }

  override _read(): void {
    this.#wake();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    const { stdin } = this.#init;
    if (!stdin) {
      done();
      return;
    }
    const { data, detached } = this.#parser?.push(chunk) ?? { data: chunk, detached: false };
    if (detached) {
      this.#init.onDetach();
      this.finish();
    }
    if (data.length > 0) stdin.write(data, done);
    else done();
  }

  override _final(done: () => void): void {
    if (this.#init.closesStdin) this.#init.stdin?.end();
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#ended = true;
    this.#wake();
    this.#init.onClose();
    // A client disconnect also ends its input.
    if (this.#init.closesStdin && !this.writableFinished) this.#init.stdin?.end();
    done(error);
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

/** A stream of no process, which carries only an error. */
export function failedStream(error: Error, terminal: boolean): AttachStream {
  const stream = new AttachStream({
    stdin: undefined,
    stdout: false,
    stderr: false,
    terminal,
    detachKeys: [],
    closesStdin: false,
    onDetach: () => {},
    onClose: () => {},
  });
  stream.fail(error);
  return stream;
}
