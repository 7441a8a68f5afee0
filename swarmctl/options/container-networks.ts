import { InvalidArgumentError } from 'commander';
import { splitPair } from '../../common/base/text.ts';
import { CliError } from '../base/cli-error.ts';
import { parseFields } from './parse.ts';

/** What the API takes for a container's place on a network. */
export interface EndpointSettings {
  IPAMConfig?: { IPv4Address?: string; IPv6Address?: string; LinkLocalIPs?: string[] };
  Aliases?: string[];
  MacAddress?: string;
  DriverOpts?: Record<string, string>;
  GwPriority?: number;
}

export interface NetworkOption {
  readonly name: string;
  readonly settings: EndpointSettings;
}

/** The options that speak of the first network. */
export interface FirstNetworkFlags {
  readonly ip?: string;
  readonly ip6?: string;
  readonly linkLocalIp?: readonly string[];
  readonly macAddress?: string;
  readonly networkAlias: readonly string[];
}

/** `--network` of containers: a name, or name=…,alias=…,ip=…,ip6=…,link-local-ip=…,mac-address=…,driver-opt=k=v,gw-priority=…. */
export function parseContainerNetwork(text: string): NetworkOption {
  if (!text.includes('=')) return { name: text, settings: {} };
  const settings: EndpointSettings = {};
  let name = '';
  for (const [key, value] of parseFields(text)) {
    if (key === 'name') name = value;
    else if (key === 'alias') settings.Aliases = [...(settings.Aliases ?? []), value];
    else if (key === 'ip') settings.IPAMConfig = { ...settings.IPAMConfig, IPv4Address: value };
    else if (key === 'ip6') settings.IPAMConfig = { ...settings.IPAMConfig, IPv6Address: value };
    else if (key === 'link-local-ip') {
      const LinkLocalIPs = [...(settings.IPAMConfig?.LinkLocalIPs ?? []), value];
      settings.IPAMConfig = { ...settings.IPAMConfig, LinkLocalIPs };
    } else if (key === 'mac-address') settings.MacAddress = value;
    else if (key === 'gw-priority') settings.GwPriority = parsePriority(value);
    else if (key === 'driver-opt') {
      const [option, setting] = splitPair(value);
      settings.DriverOpts = { ...settings.DriverOpts, [option]: setting };
    } else throw new InvalidArgumentError(`"${text}": unknown field ${key}.`);
  }
  if (name === '') throw new InvalidArgumentError(`"${text}": name is missing.`);
  return { name, settings };
}

export function parsePriority(text: string): number {
  if (/^[+-]?\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`"${text}" is not a valid priority: use an integer.`);
}

/** Each network with its settings, the first one with those of the separate options. */
export function endpointsOf(
  networks: readonly NetworkOption[],
  flags: FirstNetworkFlags,
): Record<string, EndpointSettings> {
  const names = networks.map(({ name }) => name);
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice) throw new CliError(`network "${twice}" is specified multiple times`, 125);
  const separate = separateSettings(flags);
  const [first = { name: 'default', settings: {} }, ...others] = networks;
  for (const key of Object.keys(separate) as (keyof EndpointSettings)[]) {
    if (first.settings[key] === undefined) continue;
    throw new CliError(
      `conflicting options: ${OPTION_OF[key]} is set both in --network and by a separate flag`,
      125,
    );
  }
  const settings = { ...first.settings, ...separate };
  if (networks.length === 0 && Object.keys(settings).length === 0) return {};
  return Object.fromEntries([
    [first.name, settings],
    ...others.map((network) => [network.name, network.settings]),
  ]);
}

const OPTION_OF: Readonly<Record<keyof EndpointSettings, string>> = {
  IPAMConfig: 'an IP address',
  Aliases: 'an alias',
  MacAddress: 'a MAC address',
  DriverOpts: 'a driver option',
  GwPriority: 'a priority',
};

function separateSettings(flags: FirstNetworkFlags) {
  const { ip, ip6, linkLocalIp = [], macAddress, networkAlias } = flags;
  const settings: EndpointSettings = {};
  if (ip || ip6 || linkLocalIp.length > 0) {
    settings.IPAMConfig = {
      ...(ip ? { IPv4Address: ip } : {}),
      ...(ip6 ? { IPv6Address: ip6 } : {}),
      ...(linkLocalIp.length > 0 ? { LinkLocalIPs: [...linkLocalIp] } : {}),
    };
  }
  if (networkAlias.length > 0) settings.Aliases = [...networkAlias];
  if (macAddress) settings.MacAddress = macAddress;
  return settings;
}
