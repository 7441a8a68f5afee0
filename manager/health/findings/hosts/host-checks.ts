// The checks of a host after DNS.

import type { Finding, ObjectRef } from '../../../../common/api/health/findings.ts';
import type { ApiRoute } from '../../../../common/api/routes.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { type Route, routeName } from '../../../../common/edge/routes/route.ts';
import { backendsOf } from '../../../model/routes/backends.ts';
import { certificateStatus } from '../../../model/routes/certificates/status.ts';
import { entryListenersOf } from '../../../model/routes/config.ts';
import type { EntryStatus } from '../../../model/routes/entry-status.ts';
import { failing, type RouteFault } from '../../../model/routes/fault.ts';
import type { ServiceRoute } from '../../../model/routes/hosts.ts';
import { routesOfHost } from '../../../model/routes/hosts.ts';
import { redirectLoop } from '../../../model/routes/redirects.ts';
import { routeStatus } from '../../../model/routes/status.ts';
import { isSleeping } from '../../../model/services/autoscale.ts';
import { servingOf } from '../../../model/serving.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Context } from '../context.ts';
import { listOf, serviceRef } from '../describe.ts';
import {
  entryFindings,
  errorsFinding,
  faultFinding,
  hostCertificateFinding,
  refusalFinding,
} from '../routes/route-findings.ts';
import { diagnoseTasks } from '../services/service-findings.ts';
import { servesClients } from '../services/update-findings.ts';
import { type Outcome, skipped } from './check.ts';
import { addRouteAdvice } from './resolve-host.ts';

const NODE_ERRORS_SHOWN = 5;

export interface HostFacts {
  readonly object: ObjectRef;
  readonly path: string | undefined;
  readonly entry: EntryStatus;
  /** All routes of the host. */
  readonly all: readonly ServiceRoute[];
  /** Those that were asked about. */
  readonly selected: readonly ServiceRoute[];
}

export function listenersCheck({ tx }: Context, { entry, object }: HostFacts): Outcome {
  const { httpPort, httpsPort } = entryListenersOf(tx);
  return {
    summary: `ports ${httpPort} and ${httpsPort} on ${entry.serving.length}/${entry.nodes.length} entry nodes`,
    findings: entryFindings(entry, object),
  };
}

export function certificateCheck(
  { tx, now }: Context,
  { object, all, selected }: HostFacts,
): Outcome {
  const secure = (selected.length > 0 ? selected : all).find(({ route }) => route.tls !== 'off');
  const certificate = secure && certificateStatus(tx, secure.route.host, new Date(now));
  if (!certificate) return skipped('tls=off');
  const { TLS, State, NotAfter, ServedSource, IsKept, Source } = certificate;
  const validity = NotAfter
    ? `${State === 'expired' ? 'expired at' : 'valid until'} ${NotAfter.replace(/\.\d+/, '')}`
    : 'not issued';
  const trust = TLS === 'internal' ? '; clients must trust "swarmctl cert root"' : '';
  const kept = IsKept && TLS === 'secret' ? ` (${Source}, which no route names)` : '';
  const bridge = ServedSource === undefined ? '' : `still from ${ServedSource}, `;
  const finding = hostCertificateFinding(tx, certificate, object);
  return {
    summary: `tls=${TLS}${kept}, ${bridge}${validity}${trust}`,
    findings: finding ? [finding] : [],
  };
}

/** `live` are the routes as the entry nodes report them. */
export function routeCheck(context: Context, facts: HostFacts, live: readonly ApiRoute[]): Outcome {
  const { object, all, selected } = facts;
  if (selected.length === 0) {
    const fault = failing(
      `no route matches ${object.name}, so clients get 404`,
      addRouteAdvice(object.name),
    );
    return {
      summary: `only ${listOf(all, routeText)}`,
      findings: [faultFinding('no-route', object, fault)],
    };
  }
  const findings = selected.flatMap((target) => {
    const loop = loopFault(context.tx, target.route, facts.path);
    if (loop) return faultFinding('redirect-loop', object, loop);
    const reported = live.find(({ Name }) => Name === routeName(target.route));
    const refusal = refusalFinding(context.tx, facts.entry, target.route, object);
    return (
      refusal ??
      (reported && liveFinding(context, facts, target, reported)) ??
      errorsFinding(context, facts.entry, target, object) ??
      []
    );
  });
  return { summary: listOf(selected, routeText), findings };
}

/** What only the entry nodes know. The other checks report what the store knows. */
function liveFinding(
  { tx, now }: Context,
  { object, entry }: HostFacts,
  target: ServiceRoute,
  { Name, State, Nodes = [] }: ApiRoute,
): Finding | undefined {
  const expected = new Set(entry.serving.map(({ id }) => id));
  const failed = Nodes.filter((node) => node.Error && expected.has(node.NodeID));
  if (!failed[0] || routeStatus(tx, target, new Date(now), entry).State !== 'serving')
    return undefined;
  const names = (nodes: typeof failed) => listOf(nodes, ({ NodeName }) => NodeName);
  const causes = [...groupBy(failed, (node) => node.Error)].slice(0, NODE_ERRORS_SHOWN);
  return {
    kind: 'route-not-loaded',
    severity: State === 'failing' ? 'error' : 'warning',
    object,
    ...(State !== 'serving' && { serving: false }),
    summary: `route ${Name} ${State === 'serving' ? 'could not be checked' : 'is not served'} on ${names(failed)}`,
    details: causes.map(([error, nodes]) => `${names(nodes)}: ${error}`),
    advice: `If this lasts, run "swarmctl network doctor", and read the log of swarmd on ${failed[0].NodeName}.`,
  };
}

/** For one route. The findings of the service's tasks explain a fault best: they quote errors and logs. */
export function tasksCheck(context: Context, target: ServiceRoute): Outcome {
  const { tx, now } = context;
  const { route, service } = target;
  const serving = servingOf(tx, service);
  const { ready, fault } = backendsOf(tx, target, serving, now);
  const state = isSleeping(service) ? 'is sleeping until the next request' : `has ${ready} ready`;
  const summary = `${nameOf(service.spec)}:${route.port} ${state}`;
  const problems = diagnoseTasks(context, service, serving).findings.filter(
    ({ severity }) => severity !== 'info',
  );
  const serves = !serving.serves || servesClients(context, service, serving);
  if (!fault && serves === undefined) return { summary, findings: problems };
  if (!fault) {
    return {
      summary,
      findings: problems.map((one) => ({ ...one, severity: 'warning', serving: serves === true })),
    };
  }
  const causes = problems.map((one) => ({ ...one, serving: false }));
  if (causes.some(({ severity }) => severity === 'error')) return { summary, findings: causes };
  return {
    summary,
    findings: [faultFinding('route-not-ready', serviceRef(service), fault), ...causes],
  };
}

function routeText({ route, service }: ServiceRoute): string {
  const target = route.redirect
    ? `redirect to ${route.redirect}`
    : `${nameOf(service.spec)}:${route.port}`;
  const limits = [
    route.allow.length > 0 && 'allowed sources only',
    route.basicAuth && 'basic authentication',
  ].filter(Boolean);
  return `${routeName(route)} -> ${target}${limits.length > 0 ? ` (${limits.join(', ')})` : ''}`;
}

/** Follows a request for `path` through the redirects that keep its path. */
function loopFault(tx: ReadTx, start: Route, path?: string): RouteFault | undefined {
  const loop = redirectLoop((host) => routesOfHost(tx, host), start, path);
  if (!loop) return undefined;
  return failing(
    `the redirects form a loop: ${loop}`,
    'Give one of these routes a port instead of redirect.',
  );
}
