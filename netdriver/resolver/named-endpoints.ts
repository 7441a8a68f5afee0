import { protocolName } from '../kernel/protocol.ts';
import { type EndpointEntry, slotOf } from '../records/endpoint.ts';
import type { NameHolder } from '../records/new-connections.ts';
import type { NamedEndpoint } from './name-table.ts';

const SHORT_ID_LENGTH = 12;

/**
 * Endpoints of an overlay from its rows. The names of published ports are only in the rows of the
 * ingress network, under the same container.
 */
export function namedEndpoints(
  rows: readonly NameHolder[],
  ingressRows: readonly EndpointEntry[],
): NamedEndpoint[] {
  const ports = new Map(
    ingressRows.map(({ record }) => [record.containerId, record.ingressPorts] as const),
  );
  return rows
    .filter(({ record }) => record.containerId !== '')
    .map(({ owner, record, retiring }) => ({
      ip: record.endpointIp,
      nodeId: owner,
      names: [
        ...new Set([
          record.name,
          ...record.aliases,
          record.containerId.slice(0, SHORT_ID_LENGTH),
          record.hostname,
        ]),
      ].filter(Boolean),
      retiring,
      unready: record.unready,
      ...(record.restrictions && { restrictions: record.restrictions }),
      ...(record.serviceId
        ? {
            service: {
              name: record.serviceName,
              aliases: record.serviceAliases,
              virtualIp: record.virtualIp,
              slot: slotOf(record.name, record.serviceName),
              disabled: record.serviceDisabled,
              ...(record.serviceStarting && { starting: true }),
              includeUnready: record.includeUnready,
              ports: (ports.get(record.containerId) ?? [])
                .filter(({ name }) => name)
                .map((port) => ({
                  name: port.name,
                  protocol: protocolName(port.protocol),
                  port: port.targetPort,
                })),
            },
          }
        : {}),
    }));
}
