import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { STACK_LABEL, type StackObject } from '../../../common/api/stacks/stack.ts';
import { CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { filtersQuery } from '../../client/client.ts';
import type { Context } from '../../output/context.ts';
import type { Lines } from '../../output/lines.ts';
import { CanaryWatch } from '../../service/progress/canary-watch.ts';
import { revisionsOf } from '../api.ts';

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

  /** A skipped canary is never active, so the stack's status does not name it. */
  async warnOfSkipped(stack: string, revision: number): Promise<void> {
    const context = this.#context;
    const query = filtersQuery([`label=${STACK_LABEL}=${stack}`, `label=${CANARY_LABEL}`]);
    const services = await context.api.get<ServiceObject[]>('/services', query).catch(() => []);
    const skipped = services.filter(({ CanaryStatus }) => CanaryStatus?.Phase === 'skipped');
    if (skipped.length === 0) return;
    const revisions = await revisionsOf(context, stack).catch(() => []);
    const own = revisions.find(({ Revision }) => Revision === revision);
    if (!own) return;
    const isOwn = ({ StartedAt = '' }) => Date.parse(StartedAt) >= Date.parse(own.CreatedAt);
    for (const service of skipped)
      await new CanaryWatch(context, this.#screen, isOwn).next(service);
  }

  /** By service ID. */
  failures(): Map<string, string[]> {
    const failed = [...this.#watches].filter(([, { phase }]) => phase === 'failed');
    return new Map(failed.map(([id, watch]) => [id, watch.failureLines()]));
  }
}
