import type { Clock } from '../../../common/async/clock.ts';
import type { GossipTransport, RequestProtocol } from './transport.ts';

export interface RequestsComponents {
  readonly clock: Clock;
  readonly transport: Pick<GossipTransport, 'request'>;
}

/**
 * Requests to peers, each with a timeout; `stop` aborts all. It does not use `within`, whose abort
 * listeners would be a large part of the cost of a probe.
 */
export class Requests {
  readonly #components: RequestsComponents;
  readonly #pending = new Set<AbortController>();
  #stopped: Error | undefined;

  constructor(components: RequestsComponents) {
    this.#components = components;
  }

  async send(
    nodeId: string,
    protocol: RequestProtocol,
    data: Uint8Array,
    timeoutMs: number,
  ): Promise<Uint8Array> {
    if (this.#stopped) throw this.#stopped;
    const { clock, transport } = this.#components;
    const request = new AbortController();
    const timer = clock.setTimer(timeoutMs, () => {
      request.abort(new Error(`no response within ${timeoutMs} ms`));
    });
    this.#pending.add(request);
    try {
      return await transport.request(nodeId, protocol, data, request.signal);
    } finally {
      timer.cancel();
      this.#pending.delete(request);
    }
  }

  stop(): void {
    this.#stopped = new Error('gossip stopped');
    for (const request of this.#pending) request.abort(this.#stopped);
  }
}
