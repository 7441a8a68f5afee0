import { onAbort } from '../../../common/async/abort.ts';
import type { Controller, StartOutcome } from '../controller.ts';

/**
 * A task that is nothing but an address for a container that somebody runs by hand: it runs for as
 * long as it is assigned. The engine does the rest.
 */
export class AttachmentController implements Controller {
  async prepare(): Promise<void> {}

  async start(): Promise<StartOutcome> {
    return 'running';
  }

  wait(signal: AbortSignal): Promise<void> {
    return new Promise((_, reject) => onAbort(signal, () => reject(signal.reason)));
  }

  async shutdown(): Promise<void> {}

  async remove(): Promise<void> {}

  status(): undefined {
    return undefined;
  }
}
