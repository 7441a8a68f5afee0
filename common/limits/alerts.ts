import type { LimitTable } from './limit.ts';

/** Alerts and webhooks. */
export const ALERT_LIMITS = {
  webhooks: {
    subject: 'webhooks in a swarm',
    max: 16,
    hint: 'Remove one with "swarmctl webhook rm".',
  },
  url: { subject: 'URL of a webhook', max: 2_048, unit: 'characters' },
  secret: { subject: 'HMAC secret of a webhook', max: 1_024, unit: 'characters' },
  timeout: { subject: "wait for a webhook's response", max: 10, unit: 'seconds' },
  backoff: { subject: 'delay between two attempts to notify a webhook', max: 300, unit: 'seconds' },
  batch: { subject: 'alerts in one notification; the rest follow in the next', max: 100 },
  textLines: { subject: 'alerts listed in the text of a notification', max: 10 },
  chatText: {
    subject: 'text of a chat message; its lines are truncated to fit',
    max: 4_000,
    unit: 'characters',
  },
  discordText: { subject: 'text of a Discord message', max: 2_000, unit: 'characters' },
  rejections: {
    subject: 'failed attempts in a row before a status such as 404 drops a notification',
    max: 5,
  },
  summary: {
    subject: 'summary of an alert; the middle of a longer one is omitted',
    max: 300,
    unit: 'characters',
  },
  backlog: {
    subject: 'resolved alerts kept for a failing webhook; the oldest unsent ones are dropped',
    max: 1_000,
  },
} as const satisfies LimitTable;
