import type { StackObject } from '../../common/docker/api-stack.ts';
import type { ServiceObject } from '../../common/docker/api-types.ts';
import type { Context } from '../context.ts';
import type { Lines } from '../output/lines.ts';
import { CanaryWatch } from '../service/canary-watch.ts';

/** Follows the canaries of a stack's rollout. */
export class StackCanaries {
  readonly #context: Context;
  readonly #screen: Lines;
  /** By service ID. */
  readonly #watches = new Map<string, CanaryWatch>();
  readonly #ended = new Set<string>();
  #heldPolls = 0;

  constructor(context: Context, screen: Lines) {
    this.#context = context;
    this.#screen = screen;
  }

  /** Only a promotion lets the rollout continue. One poll may fall between two services' updates. */
  get awaitsPromotion(): boolean {
    return this.#heldPolls > 1;
  }

  /** Prints new verdicts, and returns the live lines. */
  async next({ Services }: StackObject): Promise<string[]> {
    for (const { ID: id, CanaryID } of Services) {
      if (!id || !CanaryID || (this.#watches.has(id) && !this.#ended.delete(id))) continue;
      this.#watches.set(
        id,
        new CanaryWatch(this.#context, this.#screen, ({ ID }) => ID === CanaryID),
      );
    }
    const lines: string[] = [];
    for (const [id, watch] of this.#watches) {
      if (this.#ended.has(id)) continue;
      // The stack's own stream reports a lasting outage.
      const service = await this.#context.api
        .get<ServiceObject>(`/services/${id}`)
        .catch(() => undefined);
      const live = service ? await watch.next(service) : [];
      if (!live) this.#ended.add(id);
      // The service's own line has the phase already.
      else if (this.#context.isTerminal && watch.phase === 'measuring') lines.push(...live);
    }
    const busy = Services.filter(({ State }) =>
      ['updating', 'pre-start', 'failed'].includes(State),
    );
    const isHeld =
      busy.length > 0 &&
      busy.every(({ ID = '' }) => this.#watches.get(ID)?.phase === 'awaiting_promotion');
    this.#heldPolls = isHeld ? this.#heldPolls + 1 : 0;
    return lines;
  }

  /** By service ID. */
  failures(): Map<string, string[]> {
    const failed = [...this.#watches].filter(([, { phase }]) => phase === 'failed');
    return new Map(failed.map(([id, watch]) => [id, watch.failureLines()]));
  }
}
