import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AlertObject, WebhookFormat } from '../../../../../common/api/health/alerts.ts';
import {
  alertNotification,
  requestOf,
} from '../../../../../manager/health/alerts/delivery/notification.ts';
import {
  formatOf,
  guessFormat,
} from '../../../../../manager/health/alerts/delivery/webhook-format.ts';
import { WebhookSpec } from '../../../../../proto/gen/swarm/alerts.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { AlertWorld } from './alert-world.ts';

const MATTERMOST = `https://chat.invalid/hooks/${'a'.repeat(26)}`;

function bodyOf(format: WebhookFormat, summary: string, count: number): string {
  const alerts = Array.from({ length: count }, (_, index): AlertObject => {
    const object = { type: 'service', id: 'id', name: `s${index}-${summary}` } as const;
    return { status: 'firing', kind: 'data-left-behind', object, summary, advice: '' };
  });
  const spec = WebhookSpec.fromPartial({ url: 'http://ops.invalid/', format });
  return requestOf(spec, alertNotification('i', 'c', alerts), 0).body;
}

test('a URL decides the format, and that of a stored webhook only if it is certain', () => {
  for (const [url, guessed, stored = guessed] of [
    ['https://hooks.slack.com/services/T/B/x', 'slack'],
    ['https://hooks.slack.com/triggers/T/1/x', 'generic'],
    ['https://discord.com/api/webhooks/1/x?wait=true', 'discord'],
    ['https://discord.com/api/webhooks/1/x/slack', 'slack'],
    ['https://chat.googleapis.com/v1/spaces/x/messages?key=k', 'google-chat'],
    ['https://x.webhook.office.com/webhookb2/x', 'teams'],
    ['https://x.westus.logic.azure.com:443/workflows/x', 'teams', 'generic'],
    [MATTERMOST, 'mattermost', 'generic'],
    ['https://discord.com.invalid/api/alerts', 'generic'],
    ['https://ops.invalid/hooks/swarm', 'generic'],
  ] as const) {
    const spec = WebhookSpec.fromPartial({ url });
    assert.deepEqual([guessFormat(spec), formatOf(spec)], [guessed, stored], url);
  }
});

for (const [format, fields, maxLength] of [
  ['slack', 'text,unfurl_links,unfurl_media', 4_000],
  ['mattermost', 'text', 4_000],
  ['google-chat', 'text', 4_000],
  ['discord', 'content,allowed_mentions,flags', 2_000],
  ['teams', 'type,attachments', 0],
] as const) {
  test(`${format} gets only its fields, within its limit and without mentions`, () => {
    for (const text of ['<users/canary> @canary `', '😀', '&']) {
      for (const count of [1, 10, 100]) {
        const body = bodyOf(format, text.repeat(300), count);
        const payload = JSON.parse(body);
        assert.equal(Object.keys(payload).join(), fields);
        assert.ok((payload.text ?? payload.content ?? '').length <= maxLength, body);
        assert.ok(Buffer.byteLength(body) < 20_000, body);
        assert.doesNotMatch(body, /<|@canary|\\ud83d/);
        assert.equal(body.match(/s\d-/g)?.length, Math.min(count, 10));
      }
    }
  });
}

test('a webhook of 0.2.0 stays generic until its receiver answers 400', async (t) => {
  const world = await AlertWorld.start(t, []);
  await assert.rejects(world.webhook('bad', MATTERMOST, 'irc'), /expected one of generic, slack/);
  const spec = WebhookSpec.fromPartial({ annotations: { name: 'old' }, url: MATTERMOST });
  await world.patch('webhook', await world.webhook('old'), { spec });
  world.respond = (_, body) => ('type' in JSON.parse(body) ? 400 : 204);
  await world.setNode('a', NodeState.DOWN);
  await world.after(100);
  assert.deepEqual(
    world.requests.map(({ status }) => status),
    [400, 204],
  );
});
