import { forbidden, SwarmError } from '../../../common/base/errors.ts';
import { protocolName } from '../../../common/edge/published-ports.ts';
import type { PortRange } from '../../../common/net/port-ranges.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type PortConfig,
  PortConfig_Protocol as Protocol,
} from '../../../proto/gen/swarm/types.ts';
import { portKey } from '../../model/networks/networks.ts';
import { reservedPorts } from '../../model/networks/reserved-ports.ts';
import { owningStack } from '../../model/owners.ts';
import { entryListenersOf } from '../../model/routes/config.ts';
import { assignedPorts, describeRanges, rangesOf } from '../../model/stack-limits/port-ranges.ts';
import type { ReadTx } from '../../store/types.ts';

const DYNAMIC_FIRST = 30_000;
const DYNAMIC_LAST = 32_767;

export type PortChooser = (wanted: PortConfig) => number;

/** Chooses unused ports for a service, except the keys in `own`. Each search continues the last one. */
export function dynamicPorts(tx: ReadTx, service: Service, own: ReadonlySet<string>): PortChooser {
  const stack = owningStack('service', service);
  const ranges = rangesOf(tx, stack);
  const listenerOn = reservedPorts(tx);
  // Also without routes: the first one would find its port taken.
  const { httpPort, httpsPort } = entryListenersOf(tx);
  const searches = new Map<Protocol, Iterator<number>>();
  return (wanted) => {
    const { protocol } = wanted;
    const search = searches.get(protocol) ?? (ranges ? descending(ranges) : unassigned(tx));
    searches.set(protocol, search);
    for (let next = search.next(); !next.done; next = search.next()) {
      if (protocol === Protocol.TCP && [httpPort, httpsPort].includes(next.value)) continue;
      const port = { ...wanted, publishedPort: next.value };
      if (own.has(portKey(port)) || listenerOn(port)) continue;
      const users = tx.find('service', { publishedPort: { protocol, port: next.value } });
      if (users.every(({ id }) => id === service.id)) return next.value;
    }
    const problem = `no free ${protocolName(wanted)} port left`;
    if (ranges) {
      throw forbidden(
        `${problem} within the port limit of stack ${stack} (allowed: ${describeRanges(ranges)})`,
        `Unpublish a port, or have an admin run "swarmctl stack limits set ${stack} --ports".`,
      );
    }
    throw new SwarmError(
      'SWM_RESOURCE_EXHAUSTED',
      `${problem} between ${DYNAMIC_FIRST} and ${DYNAMIC_LAST}`,
      { hint: 'Specify the published port explicitly.' },
    );
  };
}

function* unassigned(tx: ReadTx): Generator<number> {
  const isAssigned = assignedPorts(tx);
  for (let port = DYNAMIC_FIRST; port <= DYNAMIC_LAST; port++) if (!isAssigned(port)) yield port;
}

/** From the top, because a stack's explicit ports tend to start at the bottom. */
function* descending(ranges: readonly PortRange[]): Generator<number> {
  for (const { first, last } of ranges.toReversed()) {
    for (let port = last; port >= first; port--) yield port;
  }
}
