import type { FastifyRequest } from 'fastify';
import { conflict, forbidden, invalid } from '../../../common/base/errors.ts';
import { networkOptionWarnings } from '../../../common/docker/networks/network-options.ts';
import type { JsonReader } from '../../../common/formats/json/reader.ts';
import { routeConflicts, supportsLevel } from '../../../manager/index.ts';
import {
  configured,
  type LocalNetwork,
  type NetDriverApi,
  type NetworkDriverName,
  type SubnetConfig,
} from '../../../netdriver/index.ts';
import type { NetworkSpec } from '../../../proto/gen/swarm/specs.ts';
import { type IPAMConfig, IPFamily } from '../../../proto/gen/swarm/types.ts';
import type { ApiComponents } from '../components.ts';
import { controlFor } from '../control.ts';
import { checkIpam } from '../convert/check-ipam.ts';
import { nonEmpty, nonEmptyMap, onlyTrue } from '../convert/common.ts';
import { familiesFromApi, ipamConfigFromApi, networkSpecFromApi } from '../convert/network.ts';
import { requireManager } from '../guards.ts';
import { fromManager, notFound } from '../http/errors.ts';
import { ignoredFieldWarnings } from '../ignored-fields.ts';
import { listNetworks } from './directory.ts';

type LocalNetworkSpec = Parameters<NetDriverApi['createLocalNetwork']>[0];

const SCOPES = ['', 'local', 'swarm'];
const CONFIG_FROM_LEVEL = 4;

/** POST /networks/create: decides whose network it is, and has it made. Resolves with its id. */
export async function createNetwork(
  components: ApiComponents,
  request: FastifyRequest,
  json: JsonReader,
): Promise<{ id: string; warning: string }> {
  const { node } = components;
  const name = json.string('Name');
  const driver = json.string('Driver') || (json.boolean('Ingress') ? 'overlay' : 'bridge');
  const isSwarm = isSwarmScoped(json);
  checkRequest(json, name, isSwarm);
  const existing = (await listNetworks(node)).find((network) => network.name === name);
  if (isSwarm && !node.manager) requireManagerForNetwork(components);
  if (existing) throw conflict(`network with name ${name} already exists`);
  const { id, warnings } = await (isSwarm
    ? createInSwarm(components, request, json)
    : createLocally(components, json, driver));
  const scope = json.string('Scope');
  if (!SCOPES.includes(scope)) {
    warnings.push(
      `unknown scope "${scope}" is ignored: the scope is ${isSwarm ? 'swarm' : 'local'}`,
    );
  }
  warnings.push(...ignoredFieldWarnings('POST /networks/create', json));
  return { id, warning: warnings.join('; ') };
}

export function isSwarmScoped(json: JsonReader): boolean {
  if (json.boolean('ConfigOnly')) return false;
  return (
    json.string('Driver') === 'overlay' ||
    json.string('Scope') === 'swarm' ||
    json.boolean('Ingress')
  );
}

function checkRequest(json: JsonReader, name: string, isSwarm: boolean): void {
  if (name === '') throw invalid('invalid network name: it must not be empty');
  const scope = json.string('Scope');
  const hasOperatorFields = ['Attachable', 'Ingress', 'Internal'].some((key) => json.boolean(key));
  if (json.boolean('ConfigOnly') && (hasOperatorFields || scope)) {
    throw forbidden(
      'configuration network can only contain network specific fields. Network operator fields like ' +
        '[ ingress | internal | attachable | scope ] are not supported.',
    );
  }
  const families = familiesFromApi(json);
  if (!families.ipv4 && !families.ipv6) throw invalid('IPv4 or IPv6 must be enabled');
  const ipamDriver = json.object('IPAM')?.string('Driver') || 'default';
  if (ipamDriver !== 'default') {
    const message = `plugin "${ipamDriver}" not found`;
    throw isSwarm ? invalid(message) : notFound(message);
  }
  checkIpam(ipamConfigs(json), families);
}

function requireManagerForNetwork({ node }: ApiComponents): void {
  const { localNodeState, role } = node.state();
  if (localNodeState === 'active' && role === 'worker') {
    throw forbidden(
      'Cannot create a multi-host network from a worker node. Please create the network from a manager node.',
    );
  }
  requireManager(node);
}

async function createInSwarm({ node }: ApiComponents, request: FastifyRequest, json: JsonReader) {
  let spec = withSettings(json, node.netdriver.localNetworks());
  const { name: driver = '', options = {} } = spec.driverConfig ?? {};
  const warnings = networkOptionWarnings(options, driver);
  if (driver === 'bridge' && spec.ipv6Enabled && !spec.ipv4Disabled) {
    spec = { ...spec, ipv6Enabled: false };
    warnings.push('--ipv6 is ignored: swarm-scoped bridges carry IPv4 only');
  }
  const manager = requireManager(node);
  // An older leader refuses the name. The settings have been copied, so it is only shown.
  if (spec.configFrom && !manager.readLocal((tx) => supportsLevel(tx, CONFIG_FROM_LEVEL))) {
    spec = { ...spec, configFrom: undefined };
  }
  const { network } = await fromManager(controlFor(manager, request).createNetwork({ spec }));
  const conflicts = manager.readLocal((tx) => routeConflicts(tx, [network]));
  return { id: network.id, warnings: [...warnings, ...conflicts] };
}

/** With those of the network that `ConfigFrom` names: managers do not know it, since it is this node's own. */
function withSettings(json: JsonReader, local: readonly LocalNetwork[]): NetworkSpec {
  const spec = networkSpecFromApi(json);
  const { configFrom } = spec;
  if (!configFrom) return spec;
  const source = local.find(({ name }) => name === configFrom.network);
  const wanted = localSpec(json, 'null');
  const settings = configured(wanted, source);
  const { ipv4Disabled = false, ipv6 = false, labels, options, subnets } = settings;
  const configs = subnets.map(({ subnet = '', gateway = '', range = '', reserved = {} }) => {
    const family = subnet.includes(':') ? IPFamily.IPV6 : IPFamily.IPV4;
    return { family, subnet, gateway, range, reserved };
  });
  return {
    ...spec,
    annotations: { name: wanted.name, indices: [], labels },
    driverConfig: { name: json.string('Driver'), options },
    ipv4Disabled,
    ipv6Enabled: ipv6,
    ipam: { driver: spec.ipam?.driver, configs },
  };
}

async function createLocally(
  { node, events, clock }: ApiComponents,
  json: JsonReader,
  driver: string,
) {
  const spec = localSpec(json, json.boolean('ConfigOnly') ? 'null' : localDriver(driver));
  const network = await node.netdriver.createLocalNetwork(spec);
  events.publish({
    type: 'network',
    action: 'create',
    id: network.id,
    attributes: { name: network.name, type: network.driver },
    scope: 'local',
    timeMs: clock.now(),
  });
  // A config-only network has no driver yet: the networks created from it get the warnings.
  const warnings = network.configOnly ? [] : networkOptionWarnings(network.options, network.driver);
  return { id: network.id, warnings };
}

function localSpec(json: JsonReader, driver: NetworkDriverName): LocalNetworkSpec {
  const families = familiesFromApi(json);
  return {
    name: json.string('Name'),
    driver,
    subnets: ipamConfigs(json).map(subnetOf),
    internal: json.boolean('Internal'),
    attachable: json.boolean('Attachable'),
    options: json.stringMap('Options'),
    labels: json.stringMap('Labels'),
    ...onlyTrue('ipv6', families.ipv6),
    ...onlyTrue('ipv4Disabled', !families.ipv4),
    ...nonEmptyMap('ipamOptions', json.object('IPAM')?.stringMap('Options') ?? {}),
    ...onlyTrue('configOnly', json.boolean('ConfigOnly')),
    ...nonEmpty('configFrom', json.object('ConfigFrom')?.string('Network') ?? ''),
  };
}

function localDriver(driver: string): 'bridge' {
  if (driver === 'host' || driver === 'null') {
    throw forbidden(`only one instance of "${driver}" network is allowed`);
  }
  if (driver !== 'bridge') {
    throw notFound(
      `could not find network driver "${driver}": supported drivers are overlay and bridge`,
    );
  }
  return driver;
}

function subnetOf({ subnet, gateway, range, reserved }: IPAMConfig): Partial<SubnetConfig> {
  return {
    ...(subnet ? { subnet } : {}),
    ...(gateway ? { gateway } : {}),
    ...(range ? { range } : {}),
    ...(Object.keys(reserved).length > 0 ? { reserved } : {}),
  };
}

function ipamConfigs(json: JsonReader): IPAMConfig[] {
  return json.object('IPAM')?.objects('Config').map(ipamConfigFromApi) ?? [];
}
