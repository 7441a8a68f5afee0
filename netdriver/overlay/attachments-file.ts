import { errorMessage, isSwarmError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { StateFile } from '../base/state-file.ts';
import type { OverlayAttachment } from './balancer-endpoint.ts';

export interface Assigned {
  readonly version: 1;
  readonly attachments: readonly OverlayAttachment[];
  /** That of the swarm, once the managers have named it. */
  readonly dataPathPort?: number | undefined;
}

/** Kept on disk so that a restarted daemon knows its balancers before a manager answers. */
export class AttachmentsFile {
  readonly #logger: Logger;
  readonly #file: StateFile<Assigned>;
  #content: Assigned = { version: 1, attachments: [] };
  #saved = '';

  /** `stateDir`: the state directory of the driver. */
  constructor(components: { readonly logger: Logger }, init: { readonly stateDir: string }) {
    this.#logger = components.logger;
    this.#file = new StateFile(`${init.stateDir}/node-attachments.json`);
  }

  /** The managers have it too: without the file the balancers wait for them. */
  async load(): Promise<Assigned> {
    try {
      const content = await this.#file.load();
      if (content) [this.#content, this.#saved] = [content, JSON.stringify(content)];
    } catch (error) {
      if (!isSwarmError(error, 'SWM_DAMAGED')) throw error;
      this.#logger.warn({ err: errorMessage(error) }, 'the managers are asked anew');
    }
    return this.#content;
  }

  /** It comes with every session; a file is only written for news. */
  async save(change: Partial<Omit<Assigned, 'version'>>): Promise<void> {
    this.#content = { ...this.#content, ...change };
    const text = JSON.stringify(this.#content);
    if (text === this.#saved) return;
    this.#saved = '';
    await this.#file.save(this.#content);
    this.#saved = text;
  }
}
