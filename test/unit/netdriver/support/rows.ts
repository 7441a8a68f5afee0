import type { Endpoint, EndpointEntry } from '../../../../netdriver/records/endpoint.ts';

let version = 0;

/** A row of the table `endpoints`; later calls are later assignments. */
export function endpointRow(
  init: Partial<Endpoint>,
  row: Partial<Omit<EndpointEntry, 'record'>> = {},
): EndpointEntry {
  version += 1;
  const record: Endpoint = {
    taskId: '',
    endpointIp: '',
    version,
    serviceId: '',
    serviceName: '',
    virtualIp: '',
    serviceAliases: [],
    ingressPorts: [],
    containerId: '',
    name: '',
    aliases: [],
    hostname: '',
    serviceDisabled: false,
    serviceStarting: false,
    unready: false,
    includeUnready: false,
    ipv6: false,
    ...init,
  };
  return { key: `endpoint${version}`, owner: 'node1', ...row, record };
}
