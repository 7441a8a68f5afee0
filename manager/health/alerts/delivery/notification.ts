// The content of the requests that webhooks receive.

import { createHmac } from 'node:crypto';
import type {
  AlertObject,
  Notification,
  WebhookFormat,
} from '../../../../common/api/health/alerts.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import type { WebhookSpec } from '../../../../proto/gen/swarm/alerts.ts';
import {
  alertLines,
  CARD_STYLE,
  MARKDOWN_STYLE,
  SLACK_STYLE,
  type TextStyle,
} from './alert-text.ts';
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

const DISCORD_SUPPRESS_EMBEDS = 1 << 2;

/** The JSON body that each service accepts. */
function payloadOf(notification: Notification, format: WebhookFormat, url: string): object {
  // Discord's limit also applies to its Slack-compatible endpoint.
  const isDiscord = format === 'discord' || new URL(url).pathname.endsWith('/slack');
  const { max } = isDiscord ? ALERT_LIMITS.discordText : ALERT_LIMITS.chatText;
  const lines = (style: TextStyle): string[] =>
    notification.type === 'test'
      ? [notification.text]
      : alertLines(notification.alerts, style, max);
  switch (format) {
    case 'generic':
      return notification;
    case 'slack':
      return { text: lines(SLACK_STYLE).join('\n'), unfurl_links: false, unfurl_media: false };
    case 'mattermost':
    case 'google-chat':
      return { text: lines(MARKDOWN_STYLE).join('\n') };
    case 'discord':
      return {
        content: lines(MARKDOWN_STYLE).join('\n'),
        allowed_mentions: { parse: [] },
        flags: DISCORD_SUPPRESS_EMBEDS,
      };
    case 'teams':
      return teamsMessage(lines(CARD_STYLE));
  }
}

function teamsMessage(lines: readonly string[]): object {
  const content = {
    $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
    type: 'AdaptiveCard',
    version: '1.2',
    body: lines.map((text) => ({ type: 'RichTextBlock', inlines: [{ type: 'TextRun', text }] })),
  };
  const contentType = 'application/vnd.microsoft.card.adaptive';
  return { type: 'message', attachments: [{ contentType, contentUrl: null, content }] };
}
