import type { Notification } from '../../common/alerts.ts';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { ALERT_LIMITS } from '../../common/limits/alerts.ts';
import type { Webhook, WebhookSpec } from '../../proto/gen/swarm/alerts.ts';
import { requestOf } from './notification.ts';
import { type PostWebhook, postWebhook } from './post-webhook.ts';

export interface DeliveryComponents {
  readonly clock: Clock;
  readonly postWebhook?: PostWebhook | undefined;
}

/** Makes one attempt. Resolves with '' or the reason of the failure, which never quotes the URL. */
export async function deliver(
  { clock, postWebhook: post = postWebhook }: DeliveryComponents,
  webhook: Webhook,
  notification: Notification,
  signal?: AbortSignal,
): Promise<string> {
  const request = requestOf(webhook.spec as WebhookSpec, notification, clock.now());
  const seconds = ALERT_LIMITS.timeout.max;
  const timeout = new Error(`no response within ${seconds} s`);
  try {
    const limit = { ms: seconds * 1_000, late: () => timeout, signal };
    const status = await within(clock, limit, (abort) => post(request, abort));
    if (status >= 200 && status < 300) return '';
    const isRedirect = status >= 300 && status < 400;
    return `HTTP ${status}${isRedirect ? ': redirects are not followed' : ''}`;
  } catch (error) {
    signal?.throwIfAborted();
    if (error === timeout) return timeout.message;
    return `request failed: ${(error as NodeJS.ErrnoException).code ?? 'unknown error'}`;
  }
}
