/** Options that the Compose specification has no key for. They are written under `x-swarm`. */
import { booleanOf } from '../../../common/base/boolean.ts';
import { closestWord } from '../../../common/base/spelling.ts';
import { CRON_LABELS } from '../../../common/formats/cron/labels.ts';
import { parseCronLabels } from '../../../common/formats/cron/settings.ts';
import type { Extensible, Mapping } from '../../compose/project.ts';
import { ROUTES_KEY } from '../../compose/routes.ts';
import { SERVICE_POLICY_KEYS } from '../../compose/service-policies.ts';
import { POLICY_KEYS } from '../../compose/volume-policies.ts';
import type { Report } from './report.ts';

export const EXTENSION = 'x-swarm';

const CRON_KEYS: ReadonlyMap<string, string> = new Map(
  Object.values(CRON_LABELS).map((label) => [label.replace(/.*\./, '').replace('-', '_'), label]),
);

/** The options of each place in the model, with their descriptions for the reference page. */
export const EXTENSION_OPTIONS = {
  'services.*': {
    cron: `makes the service a cron job: a schedule, or a mapping of ${[...CRON_KEYS.keys()].map((key) => `\`${key}\``).join(', ')}`,
    rebalance: '`auto` rebalances the service when a node joins or returns; default `manual`',
    dns_include_unready: '`true` lists unready tasks in `tasks.SERVICE`',
    post_start_timeout:
      'the time that all `post_start` hooks of a container may take; default `2m`',
    api_socket:
      'gives the tasks an [API socket](../guides/users.md#give-a-service-access-to-the-api): a role, or `ROLE:STACK,…`',
  },
  'services.*.ports[]': {
    prefer: '`local` keeps connections on the receiving node while it has a healthy task',
    proxy_protocol: '`v1` or `v2` passes the client address in a PROXY protocol header',
    allow: 'a list of the client addresses and CIDR ranges that may connect',
    interfaces: 'a list of the node interfaces to publish on',
  },
  'volumes.*': {
    policy: '`pin`, `prefer` or `any`: whether a task waits for the node that has its data',
  },
} as const;

const POLICY_PLACES = ['volumes.*', 'services.*.volumes[]'];

type Place = keyof typeof EXTENSION_OPTIONS;
export type Options<P extends Place> = { [K in keyof (typeof EXTENSION_OPTIONS)[P]]?: unknown };

/** Other tools' `x-` keys pass. Those that look like ours would be ignored without notice. */
export function checkExtensionKey(place: string, key: string, report: Report): void {
  const options = Object.keys(EXTENSION_OPTIONS[place as Place] ?? {});
  const option = closestWord(key.replace(/^x-(swarm.)?/, ''), options);
  const policy = closestPolicyKey(key);
  const servicePolicy = closestServicePolicyKey(key);
  if (key === EXTENSION) {
    if (options.length === 0) report.refuse('belongs on a service, a port or a top-level volume');
  } else if (key === ROUTES_KEY || key === servicePolicy) {
    if (place !== 'services.*') report.refuse('belongs directly under a service');
  } else if (/^x-(swarm.)?routes?$/i.test(key)) {
    report.refuse(`unknown key; did you mean ${ROUTES_KEY}?`);
  } else if (servicePolicy) {
    report.warn(`ignored; did you mean ${servicePolicy}?`);
  } else if (policy) {
    if (!POLICY_PLACES.includes(place))
      report.warn(`ignored: ${policy} belongs under a top-level volume`);
    else if (key !== policy) report.warn(`ignored; did you mean ${policy}?`);
  } else if (key.startsWith(EXTENSION) || closestWord(key, [EXTENSION])) {
    report.refuse(`unknown key; did you mean ${EXTENSION}${option ? `: { ${option}: … }` : ''}?`);
  } else if (option) {
    report.warn(`ignored; did you mean ${EXTENSION}: { ${option}: … }?`);
  } else if (closestWord(key, [ROUTES_KEY])) {
    report.warn(`ignored; did you mean ${ROUTES_KEY}?`);
  }
}

/** The options of an object at `place`; `report` is that object's. */
export function optionsOf<P extends Place>(
  place: P,
  owner: Extensible,
  report: Report,
): Options<P> {
  const known = Object.keys(EXTENSION_OPTIONS[place]);
  return knownEntries(owner[EXTENSION] ?? {}, known, report.at(EXTENSION)) as Options<P>;
}

/** Interpolation yields strings, also for booleans. */
export function booleanOption(value: unknown, report: Report): boolean | undefined {
  if (value === undefined) return undefined;
  return booleanOf(`${value}`) ?? report.refuse('expected true or false');
}

export function cronLabels(cron: unknown, report: Report): Mapping {
  if (cron === undefined) return {};
  const given = typeof cron === 'string' ? { schedule: cron } : cron;
  const settings = knownEntries(given, [...CRON_KEYS.keys()], report);
  if (!('schedule' in settings)) return report.refuse('requires a schedule') ?? {};
  const labels = Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [CRON_KEYS.get(key), `${value}`]),
  );
  report.attempt(() => parseCronLabels(labels));
  return labels;
}

function closestPolicyKey(key: string): string | undefined {
  const name = key.replace(/^(x-(swarm.)?)?/, 'x-');
  return POLICY_KEYS.find((known) => name.startsWith(known)) ?? closestWord(name, POLICY_KEYS);
}

function closestServicePolicyKey(key: string): string | undefined {
  return closestWord(
    key.replace(/^(x-(swarm.)?)?/, 'x-').replace(/ing$/, 'e'),
    SERVICE_POLICY_KEYS,
  );
}

function knownEntries(value: unknown, known: readonly string[], report: Report): object {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return report.refuse(`expected a mapping of ${known.join(', ')}`) ?? {};
  }
  const entries = Object.entries(value).filter(([key]) => {
    if (known.includes(key)) return true;
    const policy = closestPolicyKey(key);
    const ofService = /^(x-)?routes?$/.test(key) ? ROUTES_KEY : closestServicePolicyKey(key);
    const closest = ofService
      ? `${ofService}, directly under the service`
      : (closestWord(key, known) ?? (policy && `${policy}, directly under a top-level volume`));
    const hint = closest ? `did you mean ${closest}?` : `expected ${known.join(', ')}`;
    return report.at(key).refuse(`unknown option; ${hint}`);
  });
  return Object.fromEntries(entries);
}
