import { SwarmError } from '../../../common/base/errors.ts';
import { append } from '../../../common/base/group-by.ts';
import { checkAlias } from '../../../common/docker/containers/names.ts';
import { splitPortKey } from '../../../common/docker/containers/ports.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { HostConfig } from '../types.ts';
import type { ContainerRecord } from './record.ts';
import { type RecordOf, runningContainer } from './shared-namespaces.ts';

const SHORT_ID = 12;
/** Variables that are not passed on to linking containers. */
const PRIVATE_VARIABLE = /^(HOME|PATH)=/;

/** A linked container and its alias. */
interface Link {
  readonly container: string;
  readonly alias: string;
}

/** Parses `web:www`, or inspect's form `/web:/own-name/www`. Throws SWM_INVALID_ARGUMENT. */
export function parseLink(text: string): Link {
  const [container = '', alias = container, ...more] = text
    .split(':')
    .map((part) => part.split('/').at(-1) ?? '');
  if (!container || !alias || more.length > 0) {
    const hint = 'Use the format CONTAINER:ALIAS.';
    throw new SwarmError('SWM_INVALID_ARGUMENT', `bad format for links: ${text}`, { hint });
  }
  checkAlias(alias);
  return { container, alias };
}

/** Links on the default bridge are stored by container ID, because names can change. */
export function withLinkedIds(
  host: HostConfig,
  idOf: (name: string) => string,
): Pick<HostConfig, 'Links'> {
  const links = linksOf(host);
  if (links.length === 0) return {};
  return { Links: links.map(({ alias, container }) => `${idOf(container)}:${alias}`) };
}

/** The /etc/hosts entries of linked containers; stopped ones have none. */
export function linkedHosts(record: ContainerRecord, recordOf: RecordOf): string {
  const lines = linksOf(record.hostConfig).flatMap(({ alias, container }) => {
    const other = recordOf(container);
    const address = other && bridgeAddress(other);
    if (!address) return [];
    const names = new Set([alias, other.name, other.id.slice(0, SHORT_ID)]);
    return [`${address}\t${[...names].join(' ')}\n`];
  });
  return lines.join('');
}

/**
 * The environment variables that describe linked containers. All of them must be running, or this
 * throws SWM_CONFLICT or SWM_UNAVAILABLE.
 */
export function linkVariables(record: ContainerRecord, recordOf: RecordOf): string[] {
  let characters = 0;
  return linksOf(record.hostConfig).flatMap((link) => {
    const other = runningContainer(link.container, { user: record, action: 'link to', recordOf });
    const { ExposedPorts, Env } = other.config;
    const address = bridgeAddress(other);
    const name = link.alias.toUpperCase().replaceAll('-', '_');
    const ports = Object.keys(ExposedPorts ?? {})
      .map((spec) => {
        const [port, protocol] = splitPortKey(spec);
        return { port, protocol, url: `${protocol}://${address}:${port}` };
      })
      .sort((a, b) => Number(a.port) - Number(b.port));
    const [first] = ports;
    const variables = [
      `${name}_NAME=/${record.name}/${link.alias}`,
      ...(first ? [`${name}_PORT=${first.url}`] : []),
      ...ports.flatMap(({ port, protocol, url }) => {
        const prefix = `${name}_PORT_${port}_${protocol.toUpperCase()}`;
        return [
          `${prefix}=${url}`,
          `${prefix}_ADDR=${address}`,
          `${prefix}_PORT=${port}`,
          `${prefix}_PROTO=${protocol}`,
        ];
      }),
      ...(Env ?? [])
        .filter((entry) => !PRIVATE_VARIABLE.test(entry))
        .map((entry) => `${name}_ENV_${entry}`),
    ];
    characters += variables.reduce((sum, { length }) => sum + length, 0);
    checkLimit(ENGINE_LIMITS.linkVariables, 'HostConfig.Links', characters);
    return variables;
  });
}

export function isLinkedTo(record: ContainerRecord, id: string): boolean {
  return linksOf(record.hostConfig).some(({ container }) => container === id);
}

/** The extra names that links give to containers, `/linker/alias`, by container ID. */
export function linkNames(
  containers: readonly Pick<ContainerRecord, 'hostConfig' | 'name'>[],
): Map<string, string[]> {
  const names = new Map<string, string[]>();
  for (const { hostConfig, name } of containers) {
    for (const { alias, container } of linksOf(hostConfig)) {
      append(names, container, `/${name}/${alias}`);
    }
  }
  return names;
}

/** The links that remain after removing one. Throws SWM_NOT_FOUND. */
export function withoutLink({ hostConfig, name }: ContainerRecord, alias: string): string[] {
  const links = linksOf(hostConfig);
  const others = links.filter((link) => link.alias !== alias);
  if (others.length < links.length) return others.map((link) => `${link.container}:${link.alias}`);
  throw new SwarmError('SWM_NOT_FOUND', `No such link: /${name}/${alias}`);
}

/** The links as inspect shows them, with current container names. */
export function shownLinks(record: ContainerRecord, recordOf: RecordOf): string[] | null {
  const links = linksOf(record.hostConfig).map(({ alias, container }) => {
    return `/${recordOf(container)?.name ?? container}:/${record.name}/${alias}`;
  });
  return links.length > 0 ? links : null;
}

/** Links on the default bridge, which has no DNS; on other networks the resolver handles them. */
function linksOf({ Links, NetworkMode = '' }: HostConfig): Link[] {
  return ['', 'default', 'bridge'].includes(NetworkMode) ? (Links ?? []).map(parseLink) : [];
}

function bridgeAddress({ sandbox }: ContainerRecord): string {
  const endpoint = sandbox?.info.endpoints.find(({ networkName }) => networkName === 'bridge');
  return endpoint?.addresses[0]?.split('/', 1)[0] ?? '';
}
