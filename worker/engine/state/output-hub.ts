import type { LogLine } from '../types.ts';

/** Consumes a process's output. Returning false requests backpressure until `drained` resolves. */
export interface OutputSink {
  accept(stream: LogLine['stream'], chunk: Buffer): boolean;
  drained(): Promise<void>;
  /** Called when the process has exited and all output has been delivered. */
  finish(): void;
}

/** A source that can be paused. */
export interface Flow {
  pause(): void;
  resume(): void;
}

/** Fans a process's output out to the log and all attached clients, at the pace of the slowest. */
export class OutputHub {
  readonly #sinks = new Set<OutputSink>();
  #flow: Flow | undefined;
  #blocked = 0;

  /** Sets the source to pause while a sink is behind. */
  setFlow(flow: Flow): void {
    this.#flow = flow;
    this.#blocked = 0;
  }

  add(sink: OutputSink): void {
    this.#sinks.add(sink);
  }

  delete(sink: OutputSink): void {
    this.#sinks.delete(sink);
  }

  push(stream: LogLine['stream'], chunk: Buffer): void {
    for (const sink of this.#sinks) if (!sink.accept(stream, chunk)) this.#hold(sink);
  }

  end(): void {
    for (const sink of this.#sinks) sink.finish();
    this.#sinks.clear();
  }

  #hold(sink: OutputSink): void {
    const flow = this.#flow;
    if (this.#blocked++ === 0) flow?.pause();
    void sink.drained().then(() => {
      // A new process may have replaced this one in the meantime.
      if (flow === this.#flow && --this.#blocked === 0) flow?.resume();
    });
  }
}
