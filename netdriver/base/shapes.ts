import * as is from '../../common/system/storage/shape.ts';
import type { CanaryTask } from '../../proto/gen/swarm/canary.ts';
import type {
  EndpointConfig,
  EndpointInfo,
  EndpointService,
  LocalNetwork,
  NetworkConfig,
  PortBinding,
  SandboxConfig,
  SandboxInfo,
  SandboxState,
  SubnetConfig,
} from './types.ts';

// The shapes of this module's types that are stored, here or in the engine's container records.

const strings = is.listOf(is.string);
/** 582bb62b stored the values of a client's labels and options whatever their type. */
const stringMap = is.opaque<Record<string, string>>();

const networkFields = {
  id: is.string,
  name: is.string,
  driver: is.oneOf('overlay', 'bridge', 'host', 'null'),
  subnets: is.listOf(
    is.object<SubnetConfig>({ subnet: is.string, gateway: is.string, vni: is.optional(is.number) }),
  ),
  internal: is.boolean,
  ingress: is.boolean,
  attachable: is.boolean,
  options: stringMap,
  labels: stringMap,
};

export const networkShape = is.object<NetworkConfig>(networkFields);

export const localNetworkShape = is.object<LocalNetwork>({
  ...networkFields,
  createdAt: is.number,
  ipamDriver: is.string,
  predefined: is.boolean,
});

export const endpointShape = is.object<EndpointConfig>({
  endpointId: is.string,
  network: networkShape,
  addresses: strings,
  aliases: strings,
  service: is.optional(
    is.object<EndpointService>({
      id: is.string,
      name: is.string,
      virtualIp: is.string,
      aliases: strings,
      ingressPorts: is.listOf(is.opaque()),
      routedPorts: is.optional(
        is.listOf(is.object({ targetPort: is.number, dialPort: is.number })),
      ),
    }),
  ),
  grant: is.optional(is.string),
});

const ports = is.listOf(
  is.object<PortBinding>({
    protocol: is.oneOf('tcp', 'udp', 'sctp'),
    containerPort: is.number,
    hostPort: is.number,
    hostIp: is.string,
  }),
);

const endpointInfo = is.object<EndpointInfo>({
  endpointId: is.string,
  networkId: is.string,
  networkName: is.string,
  ifname: is.string,
  macAddress: is.string,
  addresses: strings,
  gateway: is.string,
  aliases: strings,
  dnsNames: strings,
});

export const canaryShape = is.object<CanaryTask>({ id: is.string, isRoutedOnly: is.boolean });

export const allowListsShape = is.mapOf(is.listOf(is.string));

export const sandboxShape = is.object<SandboxState>({
  config: is.object<SandboxConfig>({
    containerId: is.string,
    containerName: is.string,
    hostname: is.string,
    mode: is.oneOf('container', 'host', 'none'),
    ports,
    dns: is.object({ nameservers: strings, search: strings, options: strings }),
    extraHosts: strings,
    sysctls: stringMap,
    canary: is.optional(canaryShape),
    allowLists: is.optional(allowListsShape),
  }),
  endpoints: is.listOf(endpointShape),
  info: is.object<SandboxInfo>({
    netnsPath: is.string,
    ports,
    resolvConf: is.string,
    hosts: is.string,
    endpoints: is.listOf(endpointInfo),
  }),
  serviceEnabled: is.boolean,
});
