import type { Clock } from '../../common/async/clock.ts';
import { Listeners } from '../../common/async/listeners.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { ContainerRecord } from './record/record.ts';
import type { EngineEvent } from './types.ts';

const BACKLOG_MAX = 256;

/** Tells listeners what happens, with the attributes that Docker's events have. */
export class EventBus {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #listeners = new Listeners<[event: EngineEvent]>((err, { action }) =>
    this.#logger.error({ err, action }, 'engine event listener failed'),
  );
  /** The exits that adoption finds are emitted before the API exists. */
  #backlog: EngineEvent[] | undefined = [];

  constructor(components: { clock: Clock; logger: Logger }) {
    this.#clock = components.clock;
    this.#logger = components.logger;
  }

  listen(listener: (event: EngineEvent) => void, { replay = false } = {}): () => void {
    if (replay) {
      for (const event of this.#backlog ?? []) listener(event);
      this.#backlog = undefined;
    }
    return this.#listeners.add(listener);
  }

  emit(
    type: EngineEvent['type'],
    action: string,
    id: string,
    attributes: Readonly<Record<string, string>> = {},
  ): void {
    const event = { type, action, id, attributes, timeMs: this.#clock.now() };
    if (this.#backlog && this.#backlog.push(event) > BACKLOG_MAX) this.#backlog.shift();
    this.#listeners.emit(event);
  }

  container(
    action: string,
    record: ContainerRecord,
    more: Readonly<Record<string, string>> = {},
  ): void {
    const { config, id, name } = record;
    this.emit('container', action, id, { ...config.Labels, image: config.Image, name, ...more });
  }
}
