import type { TestContext } from 'node:test';
import type { Notification } from '../../../../../common/api/health/alerts.ts';
import { systemRandom } from '../../../../../common/base/random.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import type { ControlContext } from '../../../../../manager/admission/write.ts';
import type { ControllerRunner } from '../../../../../manager/controller/runner.ts';
import { AlertPruner } from '../../../../../manager/health/alerts/alert-pruner.ts';
import type { WebhookRequest } from '../../../../../manager/health/alerts/delivery/notification.ts';
import { WebhookNotifier } from '../../../../../manager/health/alerts/delivery/webhook-notifier.ts';
import { AlertEvaluator } from '../../../../../manager/health/alerts/evaluation/alert-evaluator.ts';
import { createWebhook } from '../../../../../manager/health/alerts/operations.ts';
import type { Kind, ObjectTypes } from '../../../../../manager/store/types.ts';
import { WebhookSpec } from '../../../../../proto/gen/swarm/alerts.ts';
import { type NodeState, NodeStatus } from '../../../../../proto/gen/swarm/types.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { World } from '../findings/world.ts';

/** A store with the leader's two alert loops, and a receiver. */
export class AlertWorld extends World {
  readonly requests: { url: string; status: number; notification: Notification }[] = [];
  respond: (url: string, body: string) => number = () => 200;
  #loops: ControllerRunner[] = [];

  /** With the nodes `a` and `b`. */
  static async start(t: TestContext, webhooks = ['ops']): Promise<AlertWorld> {
    const world = new AlertWorld();
    t.after(() => world.#stop());
    await world.nodes(['a', 'b']);
    for (const name of webhooks) await world.webhook(name);
    await world.failover();
    return world;
  }

  get context(): ControlContext {
    return {
      store: this.store,
      clock: this.clock,
      random: systemRandom,
    } as unknown as ControlContext;
  }

  async webhook(name: string, url = `http://${name}.invalid/`, format?: string): Promise<string> {
    const spec = WebhookSpec.fromPartial({ annotations: { name }, url, format });
    return (await createWebhook(this.context, { spec })).webhookId;
  }

  readonly postWebhook = async ({ url, body }: WebhookRequest) => {
    const status = this.respond(url, body);
    this.requests.push({ url, status, notification: JSON.parse(body) });
    return status;
  };

  async failover(): Promise<void> {
    await this.#stop();
    const components = { ...this.context, logger: silentLogger, postWebhook: this.postWebhook };
    this.#loops = [
      runnerOf(AlertEvaluator, components),
      runnerOf(AlertPruner, components),
      runnerOf(WebhookNotifier, { ...components, clusterId: 'c' }),
    ];
    for (const loop of this.#loops) await loop.start();
  }

  patch<K extends Kind>(kind: K, id: string, fields: Partial<ObjectTypes[K]>): Promise<void> {
    return this.store.update((tx) => tx.update(kind, { ...tx.get(kind, id)!, ...fields }));
  }

  setNode(id: string, state: NodeState): Promise<void> {
    return this.patch('node', id, { status: NodeStatus.fromPartial({ state }) });
  }

  /** Lets time pass, then returns `status kind name` of all that the webhook has accepted. */
  async after(seconds: number, webhook = 'ops'): Promise<string[]> {
    await this.clock.advance(seconds * 1_000);
    return this.requests
      .filter(({ url, status }) => status === 200 && url.includes(webhook))
      .flatMap(({ notification }) => notification.alerts)
      .map(({ status, kind, object }) => `${status} ${kind} ${object.name}`);
  }

  async #stop(): Promise<void> {
    for (const loop of this.#loops) await loop.stop();
  }
}
