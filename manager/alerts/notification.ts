// The content of the requests that webhooks receive.
import { createHmac } from 'node:crypto';
import type { AlertObject, Notification } from '../../common/alerts.ts';
import { ALERT_LIMITS } from '../../common/limits/alerts.ts';
import type { WebhookSpec } from '../../proto/gen/swarm/alerts.ts';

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
  const lines = alerts.slice(0, ALERT_LIMITS.textLines.max).map(lineOf);
  const more = alerts.length - lines.length;
  if (more > 0) lines.push(`and ${more} more: see "swarmctl alert ls"`);
  return { id, type: 'alerts', cluster, text: lines.join('\n'), alerts };
}

export function testNotification(id: string, cluster: string): Notification {
  return { id, type: 'test', cluster, text: `Test notification from swarm ${cluster}`, alerts: [] };
}

function lineOf({ status, kind, object, summary }: AlertObject): string {
  const subject = `${kind}, ${object.type} ${literal(object.name)}`;
  return status === 'resolved' ? `RESOLVED ${subject}` : `FIRING ${subject}: ${literal(summary)}`;
}

/** A one-line code span, in which chat services see no markup, link or mention. */
function literal(text: string): string {
  const escaped = text
    .replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ')
    .replaceAll('`', "'")
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('@', '@\u200b');
  return `\`${escaped}\``;
}

/** The signature covers the time, so that a receiver can refuse replayed requests. */
export function requestOf(
  { url, secret }: WebhookSpec,
  notification: Notification,
  now: number,
): WebhookRequest {
  const body = JSON.stringify(notification);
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
