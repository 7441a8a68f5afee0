import type { Logger } from '../../common/log/logger.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import type { DataPathMode } from '../../proto/gen/swarm/data_path.ts';
import { networkShape } from '../base/shapes.ts';
import { StateFile } from '../base/state-file.ts';
import type { OverlayAttachment } from './balancer-endpoint.ts';

export interface Assigned {
  readonly attachments: readonly OverlayAttachment[];
  /** That of the swarm, once the managers have named it. */
  readonly dataPathPort?: number | undefined;
  /** Likewise. */
  readonly mode?: DataPathMode | undefined;
}

const FORMAT = new StoredFormat({
  migrations: [addGrants],
  shape: is.object<Assigned>({
    attachments: is.listOf(
      is.object<OverlayAttachment>({ network: networkShape, address: is.string, grant: is.string }),
    ),
    dataPathPort: is.optional(is.number),
    mode: is.optional(is.object<DataPathMode>({ isFiltered: is.boolean, encryption: is.number })),
  }),
});

/** 1 to 2: 582bb62b had no grants. The next session replaces an empty one. */
function addGrants(content: { readonly attachments: readonly object[] }): object {
  return { ...content, attachments: content.attachments.map((one) => ({ grant: '', ...one })) };
}

/** Kept on disk so that a restarted daemon knows its balancers before a manager answers. */
export class AttachmentsFile {
  readonly #logger: Logger;
  readonly #file: StateFile<Assigned>;
  #content: Assigned = { attachments: [] };
  #saved = '';

  /** `stateDir`: the state directory of the driver. */
  constructor(components: { readonly logger: Logger }, init: { readonly stateDir: string }) {
    this.#logger = components.logger;
    this.#file = new StateFile(`${init.stateDir}/node-attachments.json`, FORMAT);
  }

  /** The managers have it too: without the file the balancers wait for them. */
  async load(): Promise<Assigned> {
    const content = await this.#file.loadUnlessDamaged(this.#logger);
    if (content) [this.#content, this.#saved] = [content, JSON.stringify(content)];
    return this.#content;
  }

  /** It comes with every session; a file is only written for news. */
  async save(change: Partial<Assigned>): Promise<void> {
    this.#content = { ...this.#content, ...change };
    const text = JSON.stringify(this.#content);
    if (text === this.#saved) return;
    this.#saved = '';
    await this.#file.save(this.#content);
    this.#saved = text;
  }
}
