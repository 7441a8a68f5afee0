// Clashes on the ports of entry nodes. A published port would take their traffic, because DNAT comes first.
import { isIngressPort } from '../../../common/net/published-ports.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { PortConfig, PortConfig_Protocol as Protocol } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { reservedPorts } from '../reserved-ports.ts';
import { satisfies } from '../satisfies.ts';
import { nameOf } from '../specs.ts';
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

/** A port in host mode counts only if the service's constraints allow an entry node. */
export function publishedEntryPorts(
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

function entryPorts(tx: ReadTx): number[] {
  const { httpPort, httpsPort } = entryListenersOf(tx);
  return [httpPort, httpsPort];
}
