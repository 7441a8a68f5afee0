import { objectsOverLimits } from '../../admission/stored-problems.ts';
import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';

/** Logs, once per leadership, the stored objects that are over a limit. No request adds one. */
export class LimitLog implements Controller {
  readonly name = 'limit-log';
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf(): Key[] {
    return [];
  }

  async reconcile(): Promise<void> {
    const { store, logger } = this.#components;
    const problems = await objectsOverLimits(this.#components, (read) => store.view(read));
    for (const problem of problems) logger.warn({ problem }, 'stored object is over a limit');
  }
}
