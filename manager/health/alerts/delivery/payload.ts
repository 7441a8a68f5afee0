// The JSON body that each service accepts.
import type { Notification, WebhookFormat } from '../../../../common/api/health/alerts.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import {
  alertLines,
  CARD_STYLE,
  MARKDOWN_STYLE,
  SLACK_STYLE,
  type TextStyle,
} from './alert-text.ts';

const DISCORD_SUPPRESS_EMBEDS = 1 << 2;

export function payloadOf(notification: Notification, format: WebhookFormat, url: string): object {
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
