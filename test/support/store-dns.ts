// Answers DNS queries from a store's services, with the real grants, stack names and resolver rules.

import assert from 'node:assert/strict';
import type { Answer, Question } from 'dns-packet';
import { hostnameOf } from '../../manager/model/networks/dns-names.ts';
import { nameOf, networksOf } from '../../manager/model/specs/specs.ts';
import { serviceGrant } from '../../manager/nodes/dispatcher/assignments/grants.ts';
import { declaredNames } from '../../manager/stacks/declared-names.ts';
import { stackOf } from '../../manager/store/index-keys.ts';
import type { ReadTx } from '../../manager/store/types.ts';
import { endpointOf } from '../../netdriver/records/endpoint.ts';
import { resolveQuery } from '../../netdriver/resolver/answer.ts';
import type { NamedEndpoint } from '../../netdriver/resolver/name-table.ts';
import { namedEndpoints } from '../../netdriver/resolver/named-endpoints.ts';
import { networkTable } from '../../netdriver/resolver/network-names.ts';
import type { NetworkTable } from '../../netdriver/resolver/selections.ts';
import { visibleTables } from '../../netdriver/resolver/view.ts';
import { EndpointGrant, EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import {
  type Network,
  NetworkAttachment,
  type Service,
  Task,
} from '../../proto/gen/swarm/objects.ts';
import { seededRandom } from './seeded-random.ts';

/**
 * The sorted names of the services whose addresses a task of the service `asker` gets for `name`; empty if
 * the query is forwarded. Each service counts as one task in slot 1, or none if it is scaled to 0.
 */
export function resolveInStore(tx: ReadTx, asker: string, name: string, unready = false): string[] {
  const [service] = tx.find('service', { name: asker });
  assert.ok(service, `no service ${asker}`);
  const stackName = stackOf('service', service);
  const stack = stackName ? declaredNames(tx, stackName) : undefined;
  const networks = networksOf(service.spec).map(({ target: id }) => ({ id, driver: 'overlay' }));
  const holders = new Map<string, string>();
  const question: Question = { name, type: 'A' };
  const tables = visibleTables(
    { networks, stack, service: asker },
    (id) => tableOf(tx, id, holders, unready),
    question,
  );
  const result = resolveQuery(question, {
    tables,
    random: seededRandom(1),
    keepSingleLabels: false,
  });
  const holderOf = (answer: Answer): string =>
    (answer.type === 'A' && holders.get(answer.data)) || '?';
  return result.kind === 'answer' ? [...new Set(result.answers.map(holderOf))].sort() : [];
}

/** Adds the network's addresses to `holders`. */
function tableOf(
  tx: ReadTx,
  id: string,
  holders: Map<string, string>,
  unready: boolean,
): NetworkTable | undefined {
  const network = tx.get('network', id);
  if (!network) return undefined;
  const groups = tx.find('service', { networkId: id }).map((service) => {
    const address = `198.18.${holders.size >> 8}.${holders.size & 255}`;
    const endpoints = endpointsOf(service, network, address).map((one) => ({ ...one, unready }));
    for (const ip of [address, endpoints[0]?.service?.virtualIp])
      if (ip) holders.set(ip, nameOf(service.spec));
    return { id: service.id, endpoints };
  });
  return networkTable({ id, name: nameOf(network.spec), driver: 'overlay', subnets: [], groups });
}

function endpointsOf(service: Service, network: Network, address: string): NamedEndpoint[] {
  const { id, spec, endpoint } = service;
  const config = networksOf(spec).find(({ target }) => target === network.id);
  if (!config || (spec?.mode?.$case === 'replicated' && spec.mode.replicated.replicas === 0))
    return [];
  const task = Task.fromPartial({
    id,
    serviceId: id,
    slot: 1,
    spec: spec?.task,
    serviceAnnotations: spec?.annotations,
    endpoint,
  });
  const attachment = NetworkAttachment.fromPartial({ network, aliases: config.aliases });
  const grant = EndpointGrant.fromPartial({
    address,
    service: serviceGrant(task, service, attachment),
  });
  const hostname = hostnameOf(spec?.task, nameOf(spec))
    .replaceAll('<slot>', '1')
    .replace(/\{\{.*?\}\}/g, 'template');
  const record = endpointOf(
    grant,
    EndpointRecord.fromPartial({ containerId: 'c'.repeat(64), hostname }),
  );
  return namedEndpoints([{ key: id, owner: 'node', record, retiring: false }], []);
}
