// Clashes on the ports of entry nodes. A published port would take their traffic, because DNAT comes first,
// unless the entry nodes override published ports.
import { isIngressPort } from '../../../common/edge/published-ports.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { PortConfig, PortConfig_Protocol as Protocol } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { reservedPorts } from '../networks/reserved-ports.ts';
import { satisfies } from '../nodes/satisfies.ts';
import { nameOf } from '../specs/specs.ts';
import { entryListenersOf, entryNodes } from './config.ts';

export interface EntryPortClash {
  /** Names both sides. */
  readonly message: string;
  /** The service that publishes the port; absent for a listener of a daemon. */
  readonly service?: Service;
}

/** The other users of the entry ports under the settings in `tx`, whether or not a route exists. */
export function entryPortClashes(tx: ReadTx): EntryPortClash[] {
  const listenerOn = reservedPorts(tx, entryNodes(tx));
  return entryPorts(tx).flatMap((port) => {
    const subject = describeEntryPort(tx, port);
    const protocol = Protocol.TCP;
    const listener = listenerOn(PortConfig.fromPartial({ protocol, publishedPort: port }));
    const published = tx
      .find('service', { publishedPort: { protocol, port } })
      .filter(({ spec, endpoint }) => publishedEntryPorts(tx, spec, endpoint?.ports).includes(port))
      .map((service) => ({
        message: `${subject} is published by service ${nameOf(service.spec)}`,
        service,
      }));
    return listener ? [{ message: `${subject} is used by ${listener}` }, ...published] : published;
  });
}

/** The entry ports whose traffic the service would take from routes. */
export function publishedEntryPorts(
  tx: ReadTx,
  spec: ServiceSpec | undefined,
  ports?: readonly PortConfig[],
): number[] {
  return entryListenersOf(tx).overridePublishedPorts ? [] : sharedPorts(tx, spec, ports);
}

/** The entry ports that the service publishes, and whose traffic routes take from it. */
export function overriddenPorts(tx: ReadTx, spec: ServiceSpec | undefined): number[] {
  const isListening = Boolean(spec?.routing) || tx.serviceTotals().routes > 0;
  return isListening && entryListenersOf(tx).overridePublishedPorts ? sharedPorts(tx, spec) : [];
}

/** A port in host mode counts only if the service's constraints allow an entry node. */
function sharedPorts(
  tx: ReadTx,
  spec: ServiceSpec | undefined,
  ports: readonly PortConfig[] = spec?.endpoint?.ports ?? [],
): number[] {
  const numbers = entryPorts(tx);
  const constraints = spec?.task?.placement?.constraints ?? [];
  const mayRunOnEntryNode = () =>
    constraints.length === 0 || entryNodes(tx).some((node) => satisfies(node, constraints));
  return ports
    .filter((port) => port.protocol === Protocol.TCP && numbers.includes(port.publishedPort))
    .filter((port) => isIngressPort(port) || mayRunOnEntryNode())
    .map(({ publishedPort }) => publishedPort);
}

export function describeEntryPort(tx: ReadTx, port: number): string {
  const scheme = port === entryListenersOf(tx).httpPort ? 'HTTP' : 'HTTPS';
  return `the entry nodes' ${scheme} port ${port}/tcp`;
}

export function entryPorts(tx: ReadTx): number[] {
  const { httpPort, httpsPort } = entryListenersOf(tx);
  return [httpPort, httpsPort];
}
