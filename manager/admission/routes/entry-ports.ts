import { conflict } from '../../../common/base/errors.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { PortConfig_Protocol as Protocol } from '../../../proto/gen/swarm/types.ts';
import {
  describeEntryPort,
  entryPortClashes,
  entryPorts,
  overriddenPorts,
  publishedEntryPorts,
} from '../../model/routes/entry-ports.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';

const MOVE = 'move the entry ports with "swarmctl route config --http-port PORT --https-port PORT"';
const CUTOVER =
  'To replace a proxy without downtime, move them, add the routes, and move them back with --override-published-ports.';

/** Entry nodes listen only while a route exists. Throws SWM_CONFLICT for a clash that `service` would start. */
export function refuseEntryPortClash(tx: ReadTx, service: Service): void {
  const { id, spec } = service;
  const isListening = tx.serviceTotals().routes > 0;
  if (!isListening) {
    if (!spec?.routing) return;
    const clash = entryPortClashes(tx).find((one) => one.service?.id !== id);
    if (clash) {
      throw conflict(
        `route ${firstRoute(service)} cannot be served: ${clash.message}`,
        `Free that port, or ${MOVE}.${clash.service ? ` ${CUTOVER}` : ''}`,
      );
    }
  }
  const held = isListening ? publishedEntryPorts(tx, tx.get('service', id)?.spec) : [];
  const port = publishedEntryPorts(tx, spec).find((one) => !held.includes(one));
  if (port === undefined) return;
  const routed = spec?.routing
    ? service
    : tx.find('service', { hasRoutes: true }).find((other) => other.id !== id);
  if (!routed) return;
  throw conflict(
    `service ${nameOf(spec)} cannot publish ${describeEntryPort(tx, port)}: route ${firstRoute(routed)} of service ${nameOf(routed.spec)} needs it`,
    `Use a route instead, publish another port, or ${MOVE}.`,
  );
}

export function overrideWarnings(tx: ReadTx, spec: ServiceSpec | undefined): string[] {
  const ports = overriddenPorts(tx, spec);
  if (ports.length === 0) return [];
  return [
    `Service ${nameOf(spec)} gets no new connections to port ${ports.join(' or ')} on entry nodes, which override published ports. Once it no longer publishes them, run "swarmctl route config --override-published-ports=false"`,
  ];
}

/** `overrideWarnings` of all services. */
export function allOverrideWarnings(tx: ReadTx): string[] {
  const publishers = entryPorts(tx).flatMap((port) =>
    tx.find('service', { publishedPort: { protocol: Protocol.TCP, port } }),
  );
  return [...new Set(publishers.flatMap(({ spec }) => overrideWarnings(tx, spec)))];
}

function firstRoute({ spec }: Service): string {
  return routeName(routesOf(spec)[0] as Route);
}
