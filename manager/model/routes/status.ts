// Whether a route serves, according to the store. Updates and rollouts never ask: replacing tasks
// cures neither a certificate nor an entry node.

import type { ApiCertificate, ApiRoute } from '../../../common/docker/api-routes.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { isSleeping } from '../autoscale.ts';
import { trafficSplitOf } from '../canary.ts';
import { servingOf } from '../serving.ts';
import { backendsOf } from './backends.ts';
import { INTERNAL_SOURCE } from './certificate-schedule.ts';
import { certificateStatus } from './certificate-status.ts';
import { type EntryStatus, entryStatus, refusalFault } from './entry-status.ts';
import { failing, pending, type RouteFault } from './fault.ts';
import type { ServiceRoute } from './hosts.ts';
import { requestFailures } from './request-failures.ts';

/** For many routes, pass one `entry`: computing it visits every node. */
export function routeStatus(
  tx: ReadTx,
  target: ServiceRoute,
  now: Date,
  entry: EntryStatus = entryStatus(tx),
): Pick<ApiRoute, 'State' | 'Message' | 'ReadyTasks' | 'RequestsFail'> {
  const { route, service } = target;
  const certificate = route.tls === 'off' ? undefined : certificateStatus(tx, route.host, now);
  const backends = backendsOf(tx, target, servingOf(tx, service), now.getTime());
  const faults = [
    entry.fault,
    certificate && certificateFault(tx, certificate),
    refusalFault(tx, entry, route),
    backends.fault,
  ];
  const failures = requestFailures(tx, entry, target);
  const outage = failures?.isDown ? failures : undefined;
  const fault = faults.find((one) => one && !one.isPending) ?? faults.find(Boolean) ?? outage;
  const note = route.redirect ? '' : (failures?.problem ?? trafficNote(service));
  if (!fault) return { State: 'serving', Message: note, ReadyTasks: backends.ready };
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

function trafficNote(service: Service): string {
  if (isSleeping(service)) return 'sleeping: a request starts a task';
  const split = trafficSplitOf(service);
  return split ? `canary: the new version gets ${split.share}% of the requests` : '';
}

/** Undefined while clients get a valid certificate, even if its renewal fails. */
export function certificateFault(tx: ReadTx, certificate: ApiCertificate): RouteFault | undefined {
  const { Host, TLS, State, Message, NotAfter } = certificate;
  // After a change to tls=acme, clients do not trust the internal certificate that is still served.
  const isUntrusted =
    TLS === 'acme' && tx.get('certificate', Host)?.issued?.source === INTERNAL_SOURCE;
  if (NotAfter && State !== 'expired' && !isUntrusted) return undefined;
  if (State === 'pending') return pending(Message);
  return failing(State === 'failing' ? `no certificate: ${Message}` : Message);
}
