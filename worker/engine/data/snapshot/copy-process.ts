import { PassThrough } from 'node:stream';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import type { JobOptions } from '../../../../common/data/backups/snapshot.ts';
import { interrupted } from '../transfer/frames.ts';
import { runOperation } from '../transfer/transfer-process.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';
import type { CopyOptions, PassEvent, PassRequest } from './copy-operation.ts';

/** One transfer process for all passes of a snapshot, so that the pause includes no start. */
export class CopyProcess {
  readonly #requests = new PassThrough();
  readonly #events: AsyncGenerator<PassEvent>;
  readonly #result: Promise<TreeSize[]>;
  readonly #onProgress: JobOptions['onProgress'];

  constructor(options: CopyOptions, { onProgress, signal }: JobOptions) {
    const output = new PassThrough();
    const write = async (chunk: Buffer) => void output.write(chunk);
    this.#onProgress = onProgress;
    this.#events = readJsonLines<PassEvent>(output);
    this.#result = runOperation('snapshot', options, { input: this.#requests, signal, write });
    void this.#result.catch(() => undefined).then(() => output.end());
  }

  async pass(request: PassRequest): Promise<void> {
    this.#requests.write(`${JSON.stringify(request)}\n`);
    for (let next = await this.#events.next(); !next.done; next = await this.#events.next()) {
      const { bytes, isDone, totalBytes } = next.value;
      this.#onProgress({ step: 'snapshot', bytes, totalBytes });
      if (isDone) return;
    }
    await this.#result;
    throw interrupted();
  }

  /** Lets a running pass end, and completes the copies. The process is gone when this settles. */
  finish(): Promise<TreeSize[]> {
    this.#requests.end();
    return this.#result;
  }
}
