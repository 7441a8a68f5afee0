import type { Notification } from '../../../common/api/health/alerts.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import type { PostWebhook } from '../../../manager/health/alerts/delivery/post-webhook.ts';
import { isFiring, undelivered } from '../../../manager/health/alerts/outbox.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { Violation, type World } from '../world/world.ts';

const LATENCY_MS = [1, 800] as const;
const FAILURE_RATE = 0.15;

/** A receiver that discards repeated ids, and checks that starts and ends alternate for each problem. */
export class WebhookReceiver {
  /** While true, it refuses some requests and loses the responses to others. */
  isFlaky = true;
  readonly #world: World;
  readonly #random: Random;
  readonly #bodies = new Map<string, string>();
  readonly #started = new Set<string | undefined>();
  /** The id of the firing alert, by kind and object. */
  readonly #open = new Map<string, string | undefined>();

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random();
  }

  /** A request arrives even if the process that owns `clock` has died. */
  postFrom(clock: Clock): PostWebhook {
    return ({ body }) =>
      new Promise((resolve) => {
        const latency = randomInt(this.#random, ...LATENCY_MS);
        const dice = this.isFlaky ? this.#random.float() : 1;
        if (dice >= FAILURE_RATE) this.#world.schedule(latency, () => this.#receive(body));
        clock.setTimer(2 * latency, () => resolve(dice < 2 * FAILURE_RATE ? 502 : 200));
      });
  }

  /** What the receiver lacks of the store's alerts; '' if nothing. */
  missing(tx: ReadTx): string {
    if ([...tx.all('webhook')].some((webhook) => undelivered(tx, webhook).length > 0)) {
      return 'the delivery of a notification';
    }
    const firing = [...tx.all('alert')].filter(isFiring).map(({ id }) => id);
    const [stored, received] = [firing, [...this.#open.values()]].map((ids) => ids.sort().join());
    return stored === received ? '' : `alerts [${stored}] at the receiver, which has [${received}]`;
  }

  #receive(body: string): void {
    const { id, alerts }: Notification = JSON.parse(body);
    const fail = (message: string) =>
      this.#world.fail(new Violation(`notification ${id} ${message}`));
    const earlier = this.#bodies.get(id);
    this.#world.log(
      'receiver',
      'webhook',
      `${id}: ${earlier ? 'repeated' : alerts.map(({ kind, status }) => `${status} ${kind}`)}`,
    );
    if (earlier) {
      if (earlier !== body) fail('changed between attempts');
      return;
    }
    this.#bodies.set(id, body);
    for (const alert of alerts) {
      // This alert is not in the store, and never ends if its manager is destroyed.
      if (alert.kind === 'quorum-lost') continue;
      const key = `${alert.kind} of ${alert.object.id}`;
      if (alert.status === 'firing') {
        if (this.#open.has(key) || this.#started.has(alert.id)) fail(`starts ${key} again`);
        this.#started.add(alert.id);
        this.#open.set(key, alert.id);
      } else {
        if (this.#open.get(key) !== alert.id) fail(`ends ${key}, which has not started`);
        this.#open.delete(key);
      }
    }
  }
}
