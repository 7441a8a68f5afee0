// What the store says against routes, as findings of a service, a node or a host.

import type { Finding, FindingKind, ObjectRef } from '../../../../common/api/health/findings.ts';
import type { Advice } from '../../../../common/api/health/remedies.ts';
import type { ApiCertificate } from '../../../../common/api/routes.ts';
import { FLAWS } from '../../../../common/edge/routes/chain.ts';
import { type Route, routeName } from '../../../../common/edge/routes/route.ts';
import { advise, NO_ADVICE, sentences } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import type { Remedy } from '../../../../common/remedies/remedy.ts';
import { withoutVersion } from '../../../../common/workloads/file-versions.ts';
import type { Node, Service } from '../../../../proto/gen/swarm/objects.ts';
import { deployingStack } from '../../../model/owners.ts';
import { backendsOf } from '../../../model/routes/backends.ts';
import { certificateStatus } from '../../../model/routes/certificates/status.ts';
import { acmeSpecOf, entryListenersOf, isEntryNode } from '../../../model/routes/config.ts';
import {
  type EntryStatus,
  entryError,
  entryStatus,
  exclusionAdvice,
  refusalFault,
} from '../../../model/routes/entry-status.ts';
import type { RouteFault } from '../../../model/routes/fault.ts';
import { routesOf, routesOfHost, type ServiceRoute } from '../../../model/routes/hosts.ts';
import { requestFailures } from '../../../model/routes/request-failures.ts';
import { certificateFault } from '../../../model/routes/status.ts';
import type { Serving } from '../../../model/serving.ts';
import { changeRoutes } from '../../../model/specs/remedy-subject.ts';
import type { ReadTx } from '../../../store/types.ts';
import { probeName } from '../../../workloads/response-checks/probe.ts';
import type { Context } from '../context.ts';
import { nodeRef, serviceRef, timestamp } from '../describe.ts';
import { dependencyDetails, siteFinding } from './site-findings.ts';

const CERTIFICATE_KINDS: Readonly<Record<ApiCertificate['State'], FindingKind>> = {
  valid: 'certificate-chain',
  pending: 'certificate-pending',
  failing: 'certificate-failed',
  expiring: 'certificate-expiring',
  expired: 'certificate-expired',
};

/** The findings that a service's tasks do not explain. One with `serving: false` stops a route. */
export function routeFindings(context: Context, service: Service, serving: Serving): Finding[] {
  const { tx, now } = context;
  const routes = routesOf(service.spec);
  if (routes.length === 0) return [];
  const object = serviceRef(service);
  const hosts = new Set(routes.filter(({ tls }) => tls !== 'off').map(({ host }) => host));
  const certificates = [...hosts].flatMap(
    (host) => certificateStatus(tx, host, new Date(now)) ?? [],
  );
  const unready = (serving.serves ? routes : []).flatMap((route) => {
    const { fault } = backendsOf(tx, { route, service }, serving, now);
    return fault
      ? faultFinding('route-not-ready', object, fault, `route ${routeName(route)}: `)
      : [];
  });
  const entry = entryStatus(tx);
  return [
    ...entryFindings(entry, object),
    ...certificates.flatMap((certificate) => {
      const finding = hostCertificateFinding(tx, certificate, object);
      return finding ? { ...finding, about: certificate.Host } : [];
    }),
    ...routes.flatMap((route) => refusalFinding(tx, entry, route, object) ?? []),
    ...unready,
    // Tasks that do not answer explain the errors better.
    ...(serving.serves ? routes : []).flatMap(
      (route) => errorsFinding(context, entry, { route, service }, object) ?? [],
    ),
  ];
}

export function faultFinding(
  kind: FindingKind,
  object: ObjectRef,
  { isPending, problem, advice, remedies }: RouteFault,
  prefix = '',
): Finding {
  const severity = isPending ? 'info' : 'error';
  return {
    kind,
    severity,
    object,
    serving: false,
    summary: prefix + problem,
    details: [],
    advice,
    ...(remedies && { remedies }),
  };
}

export function entryFindings({ fault, serving }: EntryStatus, object: ObjectRef): Finding[] {
  if (!fault) return [];
  return [faultFinding(serving.length > 0 ? 'entry-node-failed' : 'no-entry-node', object, fault)];
}

export function refusalFinding(
  tx: ReadTx,
  entry: EntryStatus,
  route: Route,
  object: ObjectRef,
): Finding | undefined {
  const fault = refusalFault(tx, entry, route);
  return fault && faultFinding('route-not-loaded', object, fault, `route ${routeName(route)}: `);
}

/** What clients get, or what the probe got if that is graver or has a known cause. */
export function errorsFinding(
  context: Context,
  entry: EntryStatus,
  target: ServiceRoute,
  object: ObjectRef,
): Finding | undefined {
  const { tx, answers } = context;
  const failures = requestFailures(tx, entry, target);
  const probed = siteFinding(context, target, object);
  const isExplained = answers?.some(
    ({ route, protocol }) => protocol && route === probeName(target.route),
  );
  if (!failures || (probed?.serving === false && (isExplained || !failures.isDown))) return probed;
  const prefix = `route ${routeName(target.route)}: `;
  const { serving: _, ...finding } = {
    ...faultFinding('route-errors', object, failures, prefix),
    details: dependencyDetails(tx, target.service),
  };
  return failures.isDown ? { ...finding, serving: false } : { ...finding, severity: 'warning' };
}

export function entryNodeFinding(tx: ReadTx, node: Node): Finding | undefined {
  const error = entryError(node);
  if (!error || !isEntryNode(tx, node) || tx.serviceTotals().routes === 0) return undefined;
  return {
    kind: 'entry-node-failed',
    severity: 'error',
    object: nodeRef(node),
    summary: `the node cannot serve routes: ${error}`,
    details: [],
    advice: tx.count('node') > 1 ? exclusionAdvice(node) : '',
  };
}

export function hostCertificateFinding(
  tx: ReadTx,
  certificate: ApiCertificate,
  object: ObjectRef,
): Finding | undefined {
  const { Host, TLS, State, Message, RenewAt, ServedSource, Flaw } = certificate;
  if (State === 'valid' && !Flaw) return undefined;
  const kind = CERTIFICATE_KINDS[State];
  const prefix = object.type === 'host' ? '' : `${Host}: `;
  const fault = certificateFault(certificate);
  const cause = `the certificate cannot be ${ServedSource === undefined ? 'renewed' : 'issued'}: `;
  const summary = `${prefix}${State === 'failing' && TLS !== 'secret' ? cause : ''}${Message}`;
  const severity = State === 'pending' ? 'info' : 'warning';
  const failure =
    State === 'failing' && TLS === 'acme' ? tx.get('certificate', Host)?.failure : undefined;
  return {
    ...(fault ? faultFinding(kind, object, fault, prefix) : { kind, severity, object, summary }),
    since: timestamp(failure?.since?.getTime()),
    details: failure && RenewAt ? [`The next attempt is at ${RenewAt}.`] : [],
    ...(State === 'pending' ? NO_ADVICE : certificateAdvice(tx, certificate)),
  };
}

function certificateAdvice(
  tx: ReadTx,
  { Host, TLS, Source, IsKept, Flaw }: ApiCertificate,
): Advice {
  if (TLS === 'secret') {
    const replace = IsKept
      ? advise`Give a route of ${Host} the option cert=SECRET${orTls(tx, Host, 'acme')}.`
      : advise`Put a new certificate and its key in a PEM file: ${rotation(tx, Source)}.`;
    return sentences(Flaw && FLAWS[Flaw].remedy, replace);
  }
  const renew = command('renew-certificate', Host);
  if (TLS === 'internal') return sentences(renew);
  if (!acmeSpecOf(tx).termsAgreed)
    return advise`Agree with "swarmctl route config --acme-agree-terms"${orTls(tx, Host, 'internal')}.`;
  if (!tx.get('certificate', Host)?.failure?.rejections.length)
    return advise`Check "swarmctl route config" and the managers' egress to the CA. After a fix, retry with ${renew}.`;
  const { httpPort } = entryListenersOf(tx);
  const forwarding = httpPort === 80 ? '' : `, forwarded to port ${httpPort}`;
  return advise`The CA must reach an entry node at every address of ${Host} on port 80${forwarding}. After a fix, retry with ${renew}.`;
}

function orTls(tx: ReadTx, host: string, tls: 'acme' | 'internal'): Advice | undefined {
  const all = routesOfHost(tx, host).filter(({ route }) => route.tls !== 'off');
  const service = all[0]?.service;
  const routes = all.filter((one) => one.service === service).map(({ route }) => route);
  return service && advise`, or ${changeRoutes(service, routes, { tls })}`;
}

function rotation(tx: ReadTx, name: string): Remedy {
  const [stored] = tx.find('secret', { name });
  const secret = withoutVersion(name);
  return { action: 'rotate-secret', secret, stack: stored && deployingStack(stored) };
}
