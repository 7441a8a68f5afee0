import type { Notification } from '../../../../common/api/health/alerts.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import type { Webhook, WebhookSpec } from '../../../../proto/gen/swarm/alerts.ts';
import { requestOf } from './notification.ts';
import { type PostWebhook, postWebhook } from './post-webhook.ts';
import { formatOf, guessFormat } from './webhook-format.ts';

export interface DeliveryComponents {
  readonly clock: Clock;
  readonly postWebhook?: PostWebhook | undefined;
}

export interface Delivery {
  /** Absent without a response. */
  readonly status?: number;
  /** Empty after a success. It never quotes the URL. */
  readonly error: string;
}

/** Makes one attempt. A webhook without a stored format falls back to the guessed one after a 400. */
export async function deliver(
  components: DeliveryComponents,
  webhook: Webhook,
  notification: Notification,
  signal?: AbortSignal,
): Promise<Delivery> {
  const spec = webhook.spec as WebhookSpec;
  const delivery = await send(components, spec, notification, signal);
  const format = spec.format ?? guessFormat(spec);
  if (delivery.status !== 400 || format === formatOf(spec)) return delivery;
  return send(components, { ...spec, format }, notification, signal);
}

async function send(
  { clock, postWebhook: post = postWebhook }: DeliveryComponents,
  spec: WebhookSpec,
  notification: Notification,
  signal?: AbortSignal,
): Promise<Delivery> {
  const request = requestOf(spec, notification, clock.now());
  const seconds = ALERT_LIMITS.timeout.max;
  const timeout = new Error(`no response within ${seconds} s`);
  try {
    const limit = { ms: seconds * 1_000, late: () => timeout, signal };
    const status = await within(clock, limit, (abort) => post(request, abort));
    if (status >= 200 && status < 300) return { status, error: '' };
    const isRedirect = status >= 300 && status < 400;
    return { status, error: `HTTP ${status}${isRedirect ? ': redirects are not followed' : ''}` };
  } catch (error) {
    signal?.throwIfAborted();
    if (error === timeout) return { error: timeout.message };
    return { error: `request failed: ${(error as NodeJS.ErrnoException).code ?? 'unknown error'}` };
  }
}
