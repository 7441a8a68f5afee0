import { WEBHOOK_FORMATS } from '../../../common/api/health/alerts.ts';
import { invalid } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { ALERT_LIMITS } from '../../../common/limits/alerts.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { Webhook, type WebhookSpec } from '../../../proto/gen/swarm/alerts.ts';
import type { CreateWebhookRequest, WebhookRef } from '../../../proto/gen/swarm/control.ts';
import { validateFileName } from '../../admission/names.ts';
import {
  type ControlContext,
  requireObject,
  writeObject,
  writeOnce,
} from '../../admission/write.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import type { ReadTx } from '../../store/types.ts';
import { formatOf, guessFormat } from './delivery/webhook-format.ts';
import { lastSequence } from './outbox.ts';

/** Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT for a taken name. */
export async function createWebhook(
  context: ControlContext,
  { spec }: CreateWebhookRequest,
): Promise<WebhookRef> {
  validateWebhook(spec);
  const { id } = await writeObject(context, 'webhook', (tx) => {
    checkLimit(ALERT_LIMITS.webhooks, 'webhooks', tx.count('webhook') + 1);
    const webhook = Webhook.fromPartial({
      id: newId(context.random),
      spec: spec && withGuessedFormat(tx, spec),
      createdSequence: lastSequence(tx),
    });
    tx.create('webhook', webhook);
    return webhook;
  });
  return { webhookId: id };
}

/** Throws SWM_NOT_FOUND. */
export async function removeWebhook(context: ControlContext, ref: WebhookRef): Promise<WebhookRef> {
  await writeOnce(context, (tx) => {
    tx.remove('webhook', requireObject(tx, 'webhook', ref.webhookId).id);
    return ref.webhookId;
  });
  return ref;
}

/** Stores a guess that `formatOf` would not make, once all managers would keep it. */
function withGuessedFormat(tx: ReadTx, spec: WebhookSpec): WebhookSpec {
  const format = spec.format ?? guessFormat(spec);
  return format !== formatOf(spec) && supportsLevel(tx, 3) ? { ...spec, format } : spec;
}

/** The errors do not quote the URL, which is a secret. */
function validateWebhook(spec: WebhookSpec | undefined): void {
  validateFileName(spec?.annotations);
  const { url = '', secret = '', format } = spec ?? {};
  if (format !== undefined && !WEBHOOK_FORMATS.some((known) => known === format)) {
    throw invalid(`invalid webhook format: expected one of ${WEBHOOK_FORMATS.join(', ')}`);
  }
  checkLimit(ALERT_LIMITS.url, 'URL', url.length);
  checkLimit(ALERT_LIMITS.secret, 'Secret', secret.length);
  if (!/^https?:\/\/\S+$/i.test(url) || !URL.canParse(url)) {
    throw invalid(
      'invalid webhook URL: expected http://HOST/PATH or https://HOST/PATH, without spaces',
    );
  }
}
