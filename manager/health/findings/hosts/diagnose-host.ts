// `why HOST`: follows a request from DNS to the tasks.

import { CHECK_NAMES, type Finding } from '../../../../common/api/health/findings.ts';
import type { ApiRoute } from '../../../../common/api/routes.ts';
import { plural } from '../../../../common/base/text.ts';
import { matchesPath, routeName } from '../../../../common/edge/routes/route.ts';
import { certificateStatus } from '../../../model/routes/certificates/status.ts';
import { entryStatus } from '../../../model/routes/entry-status.ts';
import { routesOfHost, type ServiceRoute } from '../../../model/routes/hosts.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Examination } from '../condition.ts';
import { listOf } from '../describe.ts';
import type { Pass } from '../pass.ts';
import { needsNodes } from '../services/service-findings.ts';
import { checkOf, type Outcome, skipped } from './check.ts';
import { type DnsAnswer, dnsCheck } from './dns-check.ts';
import {
  certificateCheck,
  type HostFacts,
  listenersCheck,
  routeCheck,
  tasksCheck,
} from './host-checks.ts';
import type { HostTarget } from './resolve-host.ts';

/** What a diagnosis learns from outside the store. Nothing connects to the host's addresses. */
export interface HostProbes {
  readonly lookUp: (host: string) => Promise<DnsAnswer>;
  /** A wildcard route must not let every viewer explore its domain through the manager's resolver. */
  readonly mayLookUpSubdomains: boolean;
  /** The routes of a host, with the answers of the entry nodes. */
  readonly liveRoutes: (host: string) => Promise<readonly ApiRoute[]>;
}

export async function diagnoseHost(
  pass: Pass,
  target: HostTarget,
  probes: HostProbes | undefined,
): Promise<Examination> {
  const [dns, live = []] = await Promise.all([
    lookUp(pass, target, probes),
    probes?.liveRoutes(target.routedHost),
  ]);
  const facts = await pass.step(({ tx }) => factsOf(tx, target));
  const outcomes = {
    dns,
    listeners: await pass.step((context) => listenersCheck(context, facts)),
    certificate: await pass.step((context) => certificateCheck(context, facts)),
    route: await pass.step((context) => routeCheck(context, facts, live)),
    tasks: await checkAllTasks(pass, facts.selected),
  };
  const findings = CHECK_NAMES.flatMap((name) => outcomes[name].findings);
  const serving = !findings.some((one) => one.serving === false);
  const isUnknown = serving && findings.some((one) => one.kind === 'update-paused' && !one.serving);
  return {
    object: facts.object,
    status: plural(facts.selected.length, 'route'),
    ...(!isUnknown && { serving }),
    checks: CHECK_NAMES.map((name) => checkOf(name, outcomes[name])),
    findings,
  };
}

function factsOf(tx: ReadTx, { host, routedHost, path }: HostTarget): HostFacts {
  const all = routesOfHost(tx, routedHost);
  // Sorted by path, the longest matching prefix is the last.
  const selected = path ? all.filter(({ route }) => matchesPath(route.path, path)).slice(-1) : all;
  const name = routeName({ host, path: path ?? '/' });
  return { object: { type: 'host', id: host, name }, path, entry: entryStatus(tx), all, selected };
}

async function lookUp(
  pass: Pass,
  target: HostTarget,
  probes: HostProbes | undefined,
): Promise<Outcome> {
  const { host, routedHost } = target;
  if (/(^|\.)localhost$/.test(host)) return skipped('.localhost needs no record');
  if (host.startsWith('*.')) return skipped('name one host of the wildcard to check its records');
  if (!probes) return skipped('no resolver');
  if (host !== routedHost && !probes.mayLookUpSubdomains) {
    return skipped('only an admin may look up the hosts of a wildcard');
  }
  const answer = await probes.lookUp(host);
  return pass.step(({ tx, now }) => {
    const isAcme = certificateStatus(tx, host, new Date(now))?.TLS === 'acme';
    const hasFailedOrder = isAcme && tx.get('certificate', host)?.failure !== undefined;
    return dnsCheck({ ...factsOf(tx, target), nodes: [...tx.all('node')], hasFailedOrder }, answer);
  });
}

async function checkAllTasks(pass: Pass, routes: readonly ServiceRoute[]): Promise<Outcome> {
  const summaries = new Set<string>();
  // The routes of one service repeat its findings.
  const findings = new Map<string, Finding>();
  for (const target of routes.filter(({ route }) => !route.redirect)) {
    if (await pass.step(({ tx }) => needsNodes(tx, target.service))) await pass.loadAllNodes();
    const outcome = await pass.step((context) => tasksCheck(context, target));
    summaries.add(outcome.summary);
    for (const finding of outcome.findings) {
      const key = `${finding.object.id} ${finding.summary}`;
      if (!findings.has(key) || !finding.serving) findings.set(key, finding);
    }
  }
  if (summaries.size === 0)
    return skipped(routes.length > 0 ? 'a redirect needs none' : 'no route');
  return { summary: listOf([...summaries], String), findings: [...findings.values()] };
}
