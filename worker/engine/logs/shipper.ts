import { type Clock, sleep } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import {
  addressText,
  type CollectorSettings,
} from '../../../common/docker/logs/collector-options.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { LogFile } from '../../runtime/io/log-file.ts';
import type { LogLine } from '../../runtime/io/log-format.ts';
import type { LineEncoder } from './collectors/encoder.ts';
import { Uplink } from './collectors/uplink.ts';
import type { Spool } from './spool.ts';

/** A batch is encoded in one turn of the event loop, and sent again whole after a failure. */
const BATCH_LINES = 100;
const BATCH_BYTES = 128 * 1024;
const READ_RETRY_MS = 5_000;

export interface ShipperInit {
  readonly spool: Spool;
  readonly settings: CollectorSettings;
  readonly onDropped: (lines: number) => void;
}

/**
 * Delivers a container's spool to its collector. The container only ever writes to the spool, so no
 * collector can block it. Lines that rotation removes before they are sent count as dropped.
 */
export class Shipper {
  readonly spool: Spool;
  /** The driver and address, for messages. */
  readonly collector: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #onDropped: (lines: number) => void;
  readonly #uplink: Uplink;
  readonly #stop = new AbortController();
  #encode: LineEncoder = () => undefined;
  /** Every line up to this one is delivered, dropped, or among the `#inFlight`. */
  #position: number;
  #inFlight = 0;
  #checkedGeneration: number | undefined;
  #problem: string | undefined;
  #running: Promise<void> | undefined;

  constructor({ clock, logger }: { clock: Clock; logger: Logger }, init: ShipperInit) {
    this.spool = init.spool;
    this.collector = `${init.settings.driver} at ${addressText(init.settings.address)}`;
    this.#clock = clock;
    this.#logger = logger.child({ collector: this.collector });
    this.#onDropped = init.onDropped;
    this.#uplink = new Uplink(clock, init.settings);
    this.#position = init.spool.cursor;
  }

  /** Why delivery is stuck, if it is. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** The lines that wait for delivery. */
  get backlog(): number {
    return this.spool.last - this.#position + this.#inFlight;
  }

  /** Delivers the backlog, and then what `writer` adds until it is closed. */
  start(encode: LineEncoder, writer?: LogFile): void {
    this.#encode = encode;
    this.spool.writer = writer;
    this.#checkedGeneration = undefined;
    if (this.#hasWork()) this.#running ??= this.#run();
  }

  /** Resolves once the writer is closed and the backlog is delivered. */
  async finished(): Promise<void> {
    await this.#running;
  }

  /** Leaves the backlog in the spool. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  #hasWork(): boolean {
    return !this.#stop.signal.aborted && (this.backlog > 0 || this.spool.writer?.closed === false);
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    do {
      try {
        await this.#shipSpool();
      } catch (error) {
        if (signal.aborted) break;
        this.#report(`cannot read the spool: ${errorMessage(error)}`);
        await sleep(this.#clock, READ_RETRY_MS, signal).catch(() => {});
      }
    } while (this.#hasWork());
    this.#uplink.close();
    this.#running = undefined;
  }

  async #shipSpool(): Promise<void> {
    const { spool } = this;
    const { writer } = spool;
    for await (const lines of spool.follow(this.#position, this.#stop.signal)) {
      // The reader tracks the rotations of one writer only.
      if (spool.writer !== writer) return;
      await this.#ship(lines);
    }
    if (spool.writer !== writer || this.#stop.signal.aborted || this.backlog === 0) return;
    // These lines never reached the disk.
    this.#dropUpTo(spool.last);
    await spool.commit(this.#position);
  }

  async #ship(lines: readonly LogLine[]): Promise<void> {
    let packets: Buffer[] = [];
    let bytes = 0;
    for (const line of lines) {
      const { sequence = 0 } = line;
      if (sequence <= this.#position) continue;
      this.#dropUpTo(sequence - 1);
      const encoded = this.#encode(line);
      if (encoded) this.#inFlight++;
      else this.#onDropped(1);
      this.#position = sequence;
      packets.push(...(encoded ?? []));
      bytes += (encoded ?? []).reduce((sum, { length }) => sum + length, line.data.length);
      if (this.#inFlight < BATCH_LINES && bytes < BATCH_BYTES) continue;
      await this.#flush(packets);
      packets = [];
      bytes = 0;
    }
    if (bytes > 0) await this.#flush(packets);
  }

  async #flush(packets: readonly Buffer[]): Promise<void> {
    if (packets.length > 0) {
      await this.#uplink.deliver(packets, (problem) => this.#stuck(problem), this.#stop.signal);
      if (this.#problem) this.#logger.info('log delivery resumed');
      this.#problem = undefined;
    }
    this.#inFlight = 0;
    await this.spool.commit(this.#position);
  }

  /** Keeps the count of dropped lines current during an outage. */
  async #stuck(problem: string): Promise<void> {
    const generation = this.spool.writer?.generation ?? 0;
    if (generation !== this.#checkedGeneration) {
      this.#checkedGeneration = generation;
      const oldest = await this.spool.oldest().catch(() => undefined);
      if (oldest) this.#dropUpTo(oldest - 1);
    }
    this.#report(problem);
  }

  #report(problem: string): void {
    if (!this.#problem) this.#logger.warn({ err: problem }, 'cannot deliver logs; retrying');
    this.#problem = problem;
  }

  #dropUpTo(sequence: number): void {
    if (sequence <= this.#position) return;
    this.#onDropped(sequence - this.#position);
    this.#position = sequence;
  }
}
