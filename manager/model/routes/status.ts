// Whether a route serves, according to the store. Updates and rollouts never ask: replacing tasks
// cures neither a certificate nor an entry node.

import type { ApiCertificate, ApiRoute } from '../../../common/api/routes.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { isSleeping } from '../services/autoscale.ts';
import { trafficSplitOf } from '../services/canary.ts';
import { servingOf } from '../serving.ts';
import { backendsOf } from './backends.ts';
import { isPlain } from './certificates/host-certificate.ts';
import { INTERNAL_SOURCE } from './certificates/schedule.ts';
import { certificateStatus } from './certificates/status.ts';
import { type EntryStatus, entryStatus, refusalFault } from './entry-status.ts';
import { failing, pending, type RouteFault } from './fault.ts';
import { routesOfHost, type ServiceRoute } from './hosts.ts';
import { requestFailures } from './request-failures.ts';

/** For many routes, pass one `entry`: computing it visits every node. */
export function routeStatus(
  tx: ReadTx,
  target: ServiceRoute,
  now: Date,
  entry: EntryStatus = entryStatus(tx),
): Pick<ApiRoute, 'State' | 'Message' | 'ReadyTasks' | 'RequestsFail' | 'NextCertificate'> {
  const { route, service } = target;
  const certificate = route.tls === 'off' ? undefined : certificateStatus(tx, route.host, now);
  const backends = backendsOf(tx, target, servingOf(tx, service), now.getTime());
  const faults = [
    entry.fault,
    certificate && (certificateFault(certificate) ?? redirectFault(tx, target, certificate)),
    refusalFault(tx, entry, route),
    backends.fault,
  ];
  const failures = requestFailures(tx, entry, target);
  const outage = failures?.isDown ? failures : undefined;
  const fault = faults.find((one) => one && !one.isPending) ?? faults.find(Boolean) ?? outage;
  const note = route.redirect ? '' : (failures?.problem ?? trafficNote(service));
  if (!fault)
    return {
      State: 'serving',
      Message: note,
      ReadyTasks: backends.ready,
      ...bridgeNote(certificate),
    };
  const { isPending, problem, advice } = fault;
  const Message = advice ? `${problem.replace(/\.$/, '')}. ${advice}` : problem;
  const State = isPending ? 'pending' : 'failing';
  return {
    State,
    Message,
    ReadyTasks: backends.ready,
    ...(fault === outage && { RequestsFail: true }),
  };
}

function bridgeNote(certificate: ApiCertificate | undefined): Partial<ApiRoute> | undefined {
  if (certificate?.ServedSource === undefined) return undefined;
  const { State, Message } = certificate;
  return { Message, NextCertificate: State === 'pending' ? 'pending' : 'failing' };
}

/** The route has dropped `tls=off`, and still does not redirect to HTTPS. */
export function redirectFault(
  tx: ReadTx,
  { route }: ServiceRoute,
  { State, Message, ServedSource }: ApiCertificate,
): RouteFault | undefined {
  if (!isPlain(tx, route, routesOfHost(tx, route.host))) return undefined;
  const isBridged = ServedSource !== undefined;
  if (isBridged && State !== 'pending' && !tx.get('certificate', route.host)?.issued?.secret)
    return failing(Message);
  return pending('plain HTTP is served until the entry nodes have the certificate');
}

function trafficNote(service: Service): string {
  if (isSleeping(service)) return 'sleeping: a request starts a task';
  const split = trafficSplitOf(service);
  return split ? `canary: the new version gets ${split.share}% of the requests` : '';
}

/** Undefined while clients get a valid certificate, even if its renewal fails. */
export function certificateFault(certificate: ApiCertificate): RouteFault | undefined {
  const { TLS, State, Message, NotAfter, ServedSource } = certificate;
  // After a change to tls=acme, clients do not trust the internal certificate that is still served.
  const isUntrusted = TLS === 'acme' && ServedSource === INTERNAL_SOURCE;
  if (NotAfter && State !== 'expired' && !isUntrusted) return undefined;
  if (State === 'pending') return pending(Message);
  return failing(State === 'failing' && !NotAfter ? `no certificate: ${Message}` : Message);
}
