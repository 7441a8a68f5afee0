import type {
  AlertObject,
  WebhookObject,
  WebhookTestResult,
} from '../../../../common/api/health/alerts.ts';
import { newId } from '../../../../common/base/ids.ts';
import {
  activeAlerts,
  checkFeatures,
  deliver,
  formatOf,
  type ReadTx,
  testNotification,
  undelivered,
} from '../../../../manager/index.ts';
import { Webhook, WebhookSpec } from '../../../../proto/gen/swarm/alerts.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById } from '../../http/params.ts';
import { clusterOf, lookUp } from '../../lookup.ts';

/** Not of Docker's API: alerts, and the webhooks that are notified of them. */
export const alertRoutes: RouteGroup = (app, { node, clock, random, yieldTurn }) => {
  app.get('/alerts', async (): Promise<AlertObject[]> => {
    const manager = requireManager(node);
    if (!manager.storageFault) await manager.readLatest(() => undefined);
    const alerts = await activeAlerts({
      clock,
      yieldTurn,
      view: (read) => manager.readLocal(read),
    });
    const { quorumAlert } = manager;
    return quorumAlert ? [quorumAlert, ...alerts] : alerts;
  });

  app.get('/webhooks', async () =>
    requireManager(node).read((tx) =>
      Array.from(tx.all('webhook'), (each) => webhookToApi(tx, each)),
    ),
  );

  app.post('/webhooks/create', async (request, reply) => {
    const manager = requireManager(node);
    const body = await readJson(request);
    const spec = WebhookSpec.fromPartial({
      annotations: { name: body.string('Name') },
      url: body.string('URL'),
      secret: body.string('Secret'),
      format: body.string('Format') || undefined,
    });
    // An older leader would ignore the format.
    const change = { before: undefined, after: Webhook.fromPartial({ spec }) };
    await manager.read((tx) => checkFeatures(tx, 'webhook', change));
    const { webhookId } = await fromManager(controlFor(manager, request).createWebhook({ spec }));
    return reply.code(201).send({ ID: webhookId });
  });

  // Sent by this manager, so that each one that may become the leader can be tested.
  app.post<ById>('/webhooks/:id/test', async (request): Promise<WebhookTestResult> => {
    const { webhook, cluster } = await requireManager(node).read((tx) => ({
      webhook: lookUp(tx, 'webhook', request.params.id),
      cluster: clusterOf(tx),
    }));
    const { error } = await deliver(
      { clock },
      webhook,
      testNotification(newId(random), cluster.id),
    );
    return { Error: error };
  });

  app.delete<ById>('/webhooks/:id', async (request, reply) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUp(tx, 'webhook', request.params.id));
    await fromManager(controlFor(manager, request).removeWebhook({ webhookId: id }));
    return reply.code(204).send();
  });
};

function webhookToApi(tx: ReadTx, webhook: Webhook): WebhookObject {
  const { annotations, url, secret } = webhook.spec as WebhookSpec;
  const { at, error = '', failures = 0 } = webhook.lastAttempt ?? {};
  return {
    ID: webhook.id,
    Name: annotations?.name ?? '',
    Origin: new URL(url).origin,
    Signed: secret !== '',
    Pending: undelivered(tx, webhook).length,
    Dropped: webhook.dropped ?? 0,
    Format: formatOf(webhook.spec as WebhookSpec),
    ...(at && { LastAttempt: { At: at.toISOString(), Error: error, Failures: failures } }),
  };
}
