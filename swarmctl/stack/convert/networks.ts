import type { NetworkAttachmentConfig } from '../../../common/api/docker/service-spec.ts';
import type { StackNetwork } from '../../../common/api/stacks/stack.ts';
import { compact } from '../../../common/base/compact.ts';
import { append } from '../../../common/base/group-by.ts';
import { checkAlias } from '../../../common/docker/containers/names.ts';
import {
  checkEndpointOptions,
  NAME_OPTION,
} from '../../../common/docker/networks/endpoint-options.ts';
import {
  checkNetworkOptions,
  VIP_OPTION,
} from '../../../common/docker/networks/network-options.ts';
import { PRIMARY_NETWORK_LABEL } from '../../../common/workloads/service-names.ts';
import type { Ipam, Network, NetworkAttachment } from '../../compose/project.ts';
import {
  definedServices,
  dnsName,
  type ServiceScope,
  type StackScope,
  stackLabels,
} from './scope.ts';
import { nonEmpty, sortedBy } from './values.ts';

/** Networks of each node. They resolve no names, so they take no aliases. */
const PREDEFINED = ['host', 'bridge', 'none'];

/** Converts attachments, and collects the networks that they use. */
export class Networks {
  readonly #stack: StackScope;
  readonly #used = new Map<string, StackNetwork>();
  readonly #linkAliases: ReadonlyMap<string, readonly string[]>;

  constructor(stack: StackScope) {
    this.#stack = stack;
    this.#linkAliases = linkAliases(stack);
  }

  get used(): StackNetwork[] {
    return sortedBy([...this.#used.values()], ({ Name }) => Name);
  }

  attach(scope: ServiceScope): NetworkAttachmentConfig[] {
    const { network_mode, networks = { default: null } } = scope.service;
    if (network_mode) return this.#attachByMode(scope, network_mode);
    const attachments = Object.entries(networks).map(([key, attachment]) =>
      this.#attachment(scope, key, this.#use(key), attachment ?? {}),
    );
    return sortedBy(attachments, ({ Target }) => Target);
  }

  /**
   * Compose's primary network has the highest `priority`, and then the first key. A label names it where it is
   * not the first attachment, because reordering those would replace running tasks.
   */
  primaryLabel({ service, deployed }: ServiceScope): Record<string, string> {
    const { network_mode, networks = {} } = service;
    const priorityOf = (key: string): number => networks[key]?.priority ?? 0;
    const isAsked = Object.keys(networks).some((key) => priorityOf(key) !== 0);
    // Peers may depend on the primary network that a deployed service has.
    if (deployed && !deployed.Labels?.[PRIMARY_NETWORK_LABEL] && !isAsked) return {};
    const names = (network_mode ? [] : Object.keys(networks))
      .sort()
      .sort((a, b) => priorityOf(b) - priorityOf(a))
      .map((key) => this.#use(key));
    const [primary] = names;
    const [first] = sortedBy([...names], (name) => name);
    return primary && primary !== first ? { [PRIMARY_NETWORK_LABEL]: primary } : {};
  }

  #attachByMode(scope: ServiceScope, mode: string): NetworkAttachmentConfig[] {
    const report = scope.report.at('network_mode');
    if (mode.startsWith('container:')) {
      report.refuse('a task cannot join a container by its name: use `service:NAME`');
      return [];
    }
    // `none` is a container option, and a sidecar has the networks of its main service.
    if (mode === 'none' || mode.startsWith('service:')) return [];
    return [this.#attachment(scope, mode, mode === 'default' ? 'bridge' : mode, {})];
  }

  #attachment(
    scope: ServiceScope,
    key: string,
    Target: string,
    attachment: NetworkAttachment,
  ): NetworkAttachmentConfig {
    const { service } = scope;
    const report = scope.report.at('networks', key);
    const { aliases = [], driver_opts, interface_name, ipv4_address } = attachment;
    const own = PREDEFINED.includes(Target) ? [] : [scope.key];
    const implied = new Set([
      service.container_name ?? scope.key,
      ...(this.#linkAliases.get(scope.key) ?? []),
    ]);
    const extra = [...implied].filter(
      (one) => own.length > 0 && one !== scope.key && !aliases.includes(one),
    );
    const Aliases = [...aliases, ...own, ...extra.sort()];
    const options = {
      ...driver_opts,
      ...(interface_name && { [NAME_OPTION]: interface_name }),
      ...(ipv4_address && { [VIP_OPTION]: ipv4_address }),
    };
    if (ipv4_address && service.deploy?.endpoint_mode === 'dnsrr') {
      report.at('ipv4_address').refuse('the address is a VIP, which endpoint_mode dnsrr lacks');
    }
    report.attempt(() => {
      Aliases.forEach(checkAlias);
      checkEndpointOptions(options);
    });
    return compact({ Target, Aliases: nonEmpty(Aliases), DriverOpts: nonEmpty(options) });
  }

  /** Returns the network's name. */
  #use(key: string): string {
    const { networks, name } = this.#stack.project;
    const network = networks?.[key] ?? { name: `${name}_${key}` };
    if (network.external) return network.name;
    const Name = dnsName(network.name);
    if (!this.#used.has(Name)) this.#used.set(Name, this.#convert(key, Name, network));
    return Name;
  }

  #convert(key: string, Name: string, network: Network): StackNetwork {
    const report = this.#stack.report.at('networks', key);
    const { driver = 'overlay', driver_opts = {}, enable_ipv6: ipv6, ipam = {} } = network;
    if (driver !== 'bridge' && driver !== 'overlay') {
      report
        .at('driver')
        .refuse(`the driver ${driver} is not supported: use overlay, or network_mode: host`);
    }
    report.at('driver_opts').attempt(() => checkNetworkOptions(driver_opts, { ipv6 }));
    return compact({
      Name,
      Driver: 'overlay',
      Options: nonEmpty(driver_opts),
      Labels: stackLabels(this.#stack, network.labels),
      Internal: network.internal || undefined,
      Attachable: network.attachable || undefined,
      EnableIPv4: network.enable_ipv4,
      EnableIPv6: ipv6,
      IPAM: nonEmpty(convertIpam(ipam)),
    });
  }
}

function convertIpam({ driver, options, config }: Ipam): StackNetwork['IPAM'] {
  const pools = config?.map(({ subnet, ip_range, gateway, aux_addresses }) =>
    compact({
      Subnet: subnet,
      IPRange: ip_range,
      Gateway: gateway,
      AuxiliaryAddresses: aux_addresses,
    }),
  );
  return compact({ Driver: driver, Options: nonEmpty(options), Config: nonEmpty(pools) });
}

/** The aliases that `links` give to each service. */
function linkAliases(stack: StackScope): Map<string, string[]> {
  const aliases = new Map<string, string[]>();
  for (const link of definedServices(stack).flatMap(({ links }) => links ?? [])) {
    const [key = '', alias = key] = link.split(':');
    append(aliases, key, alias);
  }
  return aliases;
}
