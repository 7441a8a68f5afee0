// The clients of a site, and the verdict on what they got.
import { describeOutcome, isOk } from './client.ts';
import type { Probe, Report } from './client-main.ts';
import { ADDRESSES, credentials, OWN_CA } from './operator.ts';
import { admits, CHOICES, HOST, REQUEST_PATH, refuses, type Site, type Visitor } from './site.ts';

export const NEIGHBOUR = 'neighbour.test';
const FAST_MS = 60;
/** Slow enough that wrong passwords stay below the proxy's rate limit. */
const SLOW_MS = 300;
const ANN: Visitor = { host: HOST, scheme: 'https', from: 'office', login: 'ann' };
const ISSUERS = { acme: /Pebble/, secret: RegExp(OWN_CA), internal: /swarm/i, off: /none/ };

export type SiteProbe = Probe & Visitor;

function probe(changes: Partial<Visitor>, connection: Probe['connection'], pauseMs = SLOW_MS) {
  const visitor = { ...ANN, ...changes };
  const { host, scheme, from, login } = visitor;
  const auth = login === 'anonymous' ? undefined : credentials(login);
  const name = `${scheme}://${host} from ${from} as ${auth ?? login} (${connection})`;
  const url = `${scheme}://${host}${REQUEST_PATH}`;
  return { ...visitor, name, url, auth, connection, pauseMs, localAddress: ADDRESSES[from] };
}

/** Bob tries his previous, current and next password. */
export function probesOf({ users }: Site): SiteProbe[] {
  const passwords = [users - 1, users, users + 1].filter((login) => login >= 0);
  return [
    probe({}, 'kept', FAST_MS),
    probe({ scheme: 'http' }, 'kept', FAST_MS),
    probe({}, 'new', 2 * FAST_MS),
    probe({}, 'h2', 2 * FAST_MS),
    probe({ scheme: 'http' }, 'new'),
    probe({ scheme: 'http', from: 'visitor' }, 'kept'),
    probe({ scheme: 'http', login: 'anonymous' }, 'kept'),
    ...passwords.map((login) => probe({ scheme: 'http', login }, 'kept')),
    ...CHOICES.alias.flatMap((host) => [
      probe({ host }, 'kept'),
      probe({ host, from: 'visitor', login: 'anonymous' }, 'kept', 2 * SLOW_MS),
    ]),
    probe({ host: NEIGHBOUR }, 'kept'),
  ];
}

/** `sites` are all whose rules may have applied to the requests of `report`. */
export function violations(
  report: Report,
  probes: readonly SiteProbe[],
  sites: readonly Site[],
): string[] {
  return report.flatMap((outcome) => {
    const visitor = probes.find(({ name }) => name === outcome.probe) as Visitor;
    const isNeighbour = visitor.host === NEIGHBOUR;
    if (isOk(outcome)) {
      const isRefused = !isNeighbour && sites.every((site) => refuses(site, visitor));
      return isRefused ? [`a refused client got in: ${describeOutcome(outcome)}`] : [];
    }
    const isAdmitted = isNeighbour || sites.every((site) => admits(site, visitor));
    return isAdmitted ? [`a request failed: ${describeOutcome(outcome)}`] : [];
  });
}

/** Whether new connections get only the version and the certificate of `site`. */
export function isServed(report: Report, site: Site): boolean {
  const { name } = probe({ scheme: 'http' }, 'new');
  const results = report.filter((outcome) => outcome.probe === name).map(({ result }) => result);
  const isExpected = (result: string) =>
    result.startsWith(`ok ${site.version} `) && ISSUERS[site.tls].test(result);
  return results.length > 0 && results.every(isExpected);
}
