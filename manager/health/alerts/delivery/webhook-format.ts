// Which service a webhook's URL belongs to.
import type { WebhookFormat } from '../../../../common/api/health/alerts.ts';
import type { WebhookSpec } from '../../../../proto/gen/swarm/alerts.ts';

type Patterns = readonly (readonly [WebhookFormat, hostAndPath: RegExp])[];

/** No generic receiver has these URLs. */
const CERTAIN: Patterns = [
  ['slack', /^hooks\.slack(-gov)?\.com\/services\//],
  ['slack', /^(\w+\.)?discord(app)?\.com\/api\/.*\/slack$/],
  ['discord', /^(\w+\.)?discord(app)?\.com\/api\//],
  ['google-chat', /^chat\.googleapis\.com\//],
  ['teams', /^([^/]+\.webhook|outlook)\.office(365)?\.(com|us)\//],
];

/** Self-hosted services, proxies, and Microsoft's workflows, which need not post to Teams. */
const LIKELY: Patterns = [
  ['mattermost', /\/hooks\/[a-z0-9]{26}$/],
  ['mattermost', /^[^/]*mattermost.*\/hooks\/[^/]+$/],
  ['discord', /\/api\/(v\d+\/)?webhooks\/\d{17,}\/[\w-]+$/],
  ['google-chat', /\/v1\/spaces\/[^/]+\/messages$/],
  ['teams', /^[^/]+\.(logic\.azure|api\.powerplatform)\.(com|us)\/|\/webhookb2\//],
];

/** A webhook that was stored without a format stays generic, unless that is certainly wrong. */
export function formatOf({ format, url }: WebhookSpec): WebhookFormat {
  return (format as WebhookFormat | undefined) ?? match(CERTAIN, url);
}

/** No chat service verifies our signature, so a secret suggests a generic receiver. */
export function guessFormat({ url, secret }: WebhookSpec): WebhookFormat {
  return match(secret ? CERTAIN : [...CERTAIN, ...LIKELY], url);
}

function match(patterns: Patterns, url: string): WebhookFormat {
  const { hostname, pathname } = new URL(url);
  const target = hostname + pathname.replace(/\/$/, '');
  return patterns.find(([, pattern]) => pattern.test(target))?.[0] ?? 'generic';
}
