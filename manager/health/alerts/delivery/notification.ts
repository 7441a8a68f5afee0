// The content of the requests that webhooks receive.

import { createHmac } from 'node:crypto';
import type { AlertObject, Notification } from '../../../../common/api/health/alerts.ts';
import type { WebhookSpec } from '../../../../proto/gen/swarm/alerts.ts';
import { alertLines, SLACK_STYLE } from './alert-text.ts';
import { payloadOf } from './payload.ts';
import { formatOf } from './webhook-format.ts';

export interface WebhookRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export function alertNotification(
  id: string,
  cluster: string,
  alerts: readonly AlertObject[],
): Notification {
  const lines = alertLines(alerts, SLACK_STYLE);
  return { id, type: 'alerts', cluster, text: lines.join('\n'), alerts };
}

export function testNotification(id: string, cluster: string): Notification {
  return { id, type: 'test', cluster, text: `Test notification from swarm ${cluster}`, alerts: [] };
}

/** The signature covers the time, so that a receiver can refuse replayed requests. */
export function requestOf(
  spec: WebhookSpec,
  notification: Notification,
  now: number,
): WebhookRequest {
  const { url, secret } = spec;
  const body = JSON.stringify(payloadOf(notification, formatOf(spec), url));
  const timestamp = `${Math.floor(now / 1_000)}`;
  const headers: Record<string, string> = {
    'content-type': 'application/json',
    'user-agent': 'swarmd',
    'x-swarm-delivery': notification.id,
    'x-swarm-timestamp': timestamp,
  };
  if (secret) {
    const hmac = createHmac('sha256', secret).update(`${timestamp}.${body}`);
    headers['x-swarm-signature'] = `sha256=${hmac.digest('hex')}`;
  }
  return { url, headers, body };
}
