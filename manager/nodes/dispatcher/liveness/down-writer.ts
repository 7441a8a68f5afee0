import { setMaxListeners } from 'node:events';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import type { ControllerComponents } from '../../../controller/controller.ts';
import { stoppedError } from '../constants.ts';
import { orphanAttachments, setNodeState } from '../reports/node-records.ts';
import { retryWrite } from './retry-write.ts';

export interface DownWriterComponents extends ControllerComponents {
  readonly hasSession: (nodeId: string) => boolean;
}

/**
 * Stores that a node is down or has left. It retries until `stop`, because nothing else watches a
 * node that has neither a session nor a grace period.
 */
export class DownWriter {
  readonly #components: DownWriterComponents;
  readonly #stopping = new AbortController();

  constructor(components: DownWriterComponents) {
    this.#components = components;
    // Each write that waits for its retry adds a listener.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** Does nothing if the node has registered again. */
  markDown(nodeId: string, message: string): Promise<void> {
    const { store, hasSession } = this.#components;
    return this.#retry(nodeId, (now) =>
      store.update((tx) => {
        if (!hasSession(nodeId)) setNodeState(tx, nodeId, NodeState.DOWN, message, now);
      }),
    );
  }

  orphanAttachments(nodeId: string): Promise<void> {
    return this.#retry(nodeId, (now) => orphanAttachments(this.#components.store, nodeId, now));
  }

  stop(): void {
    this.#stopping.abort(stoppedError());
  }

  #retry(nodeId: string, writeAt: (now: Date) => Promise<void>): Promise<void> {
    const { signal } = this.#stopping;
    const warning = 'failed to mark node down, retrying';
    return retryWrite(this.#components, { nodeId, warning, signal }, writeAt);
  }
}
