import {
  closeSync,
  mkdirSync,
  open,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Steps } from '../../../common/async/time-slices.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { append } from '../../../common/base/group-by.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import * as is from '../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../common/system/storage/stored-format.ts';
import type { NetworkAliases, ServiceNames, StackNames } from '../../../proto/gen/swarm/dns.ts';
import { CHUNK_SIZE, paced } from '../../base/steps.ts';
import type { SubnetConfig } from '../../base/types.ts';
import type { NamedEndpoint } from '../name-table.ts';
import type { EndpointGroup, NetworkNames } from '../network-names.ts';
import type { ResolvConf } from '../resolv-conf.ts';
import type { ResolverSocket, ResolverSockets } from '../resolver.ts';
import type { SoleReplica } from '../sole-replica.ts';
import type { Asker, AskerNetwork } from '../view.ts';

/** A container's resolver. The holder has its sockets under the daemon's descriptor numbers. */
export interface HeldResolver {
  readonly containerId: string;
  readonly sockets: ResolverSockets;
  readonly asker: Asker;
}

export interface HolderId {
  readonly pid: number;
  /** Tells the holder from a process that reuses its PID. */
  readonly stdinInode: number;
}

/** Names the current holder. Any other one exits. */
export interface Manifest extends HolderId {
  /** The daemon's `dns` options. */
  readonly dns?: ResolvConf | undefined;
  readonly resolvers: readonly HeldResolver[];
}

/** On disk, each stack is listed once instead of in each of its askers. */
interface StoredManifest extends Manifest {
  readonly stacks?: readonly StoredStack[] | undefined;
}

interface StoredStack {
  readonly names: StackNames;
  readonly containerIds: readonly string[];
}

/** Characters per write and turn of the event loop. */
const WRITE_LENGTH = 64 * 1024;

const openFile = promisify(open);

const strings = is.listOf(is.string);
const dns = is.object<ResolvConf>({ nameservers: strings, search: strings, options: strings });
const socket = is.object<ResolverSocket>({ fd: is.number, port: is.number, inode: is.number });
const soleReplica = is.object<SoleReplica>({ ip: is.string, service: is.string, aliases: strings });
const resolver = is.object<HeldResolver>({
  containerId: is.string,
  sockets: is.object<ResolverSockets>({ udp: socket, tcp: socket }),
  asker: is.object<Asker>({
    netns: is.string,
    dns,
    isInternal: is.boolean,
    service: is.optional(is.string),
    networks: is.listOf(
      is.object<AskerNetwork>({
        id: is.string,
        driver: is.string,
        soleReplica: is.optional(soleReplica),
      }),
    ),
  }),
});
const serviceNames = is.object<ServiceNames>({
  name: is.string,
  hostname: is.string,
  networks: is.listOf(
    is.object<NetworkAliases>({ network: is.string, aliases: strings, shared: strings }),
  ),
  startsAfter: is.optional(is.object({ services: strings })),
});
const storedStack = is.object<StoredStack>({
  names: is.object<StackNames>({ stack: is.string, services: is.listOf(serviceNames) }),
  containerIds: strings,
});
const MANIFEST_FORMAT = new StoredFormat({
  shape: is.object<StoredManifest>({
    pid: is.number,
    stdinInode: is.number,
    dns: is.optional(dns),
    resolvers: is.listOf(resolver),
    stacks: is.optional(is.listOf(storedStack)),
  }),
});

const service = is.object<NonNullable<NamedEndpoint['service']>>({
  name: is.string,
  aliases: strings,
  virtualIp: is.string,
  slot: is.string,
  disabled: is.boolean,
  ports: is.listOf(is.object({ name: is.string, protocol: is.string, port: is.number })),
});
const endpoint = is.object<NamedEndpoint>({
  ip: is.string,
  names: strings,
  service: is.optional(service),
});
const network = is.object<NetworkNames>({
  id: is.string,
  name: is.string,
  driver: is.oneOf('overlay', 'bridge', 'host', 'null'),
  subnets: is.listOf(is.opaque<SubnetConfig>()),
  groups: is.listOf(is.object<EndpointGroup>({ id: is.string, endpoints: is.listOf(endpoint) })),
});
const NAMES_FORMAT = new StoredFormat({ shape: is.object({ networks: is.listOf(network) }) });

/**
 * What a daemon leaves for the fallback resolver and for the next daemon. The files are replaced atomically,
 * but not synced: they mean nothing after a reboot.
 */
export class FallbackFiles {
  readonly directory: string;
  readonly #logger: Logger;
  readonly #manifest: string;
  readonly #names: string;

  constructor(components: { logger: Logger }, directory: string) {
    this.directory = directory;
    this.#logger = components.logger;
    this.#manifest = join(directory, 'holder.json');
    this.#names = join(directory, 'names.json');
  }

  create(): void {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
  }

  readManifest(): Manifest | undefined {
    const stored = this.#read(this.#manifest, MANIFEST_FORMAT);
    return stored && fromStored(stored);
  }

  writeManifest(manifest: Manifest): void {
    writeFileSync(
      `${this.#manifest}.new`,
      JSON.stringify(MANIFEST_FORMAT.stamp(toStored(manifest))),
    );
    renameSync(`${this.#manifest}.new`, this.#manifest);
  }

  removeManifest(): void {
    rmSync(this.#manifest, { force: true });
  }

  readNames(): readonly NetworkNames[] {
    return this.#read(this.#names, NAMES_FORMAT)?.networks ?? [];
  }

  /** One call at a time. */
  async writeNames(networks: readonly NetworkNames[]): Promise<void> {
    if (networks.length === 0) return rmSync(this.#names, { force: true });
    this.create();
    const fd = await openFile(`${this.#names}.new`, 'w');
    try {
      await paced(writeAll(fd, namesJson(networks)));
    } finally {
      closeSync(fd);
    }
    await rename(`${this.#names}.new`, this.#names);
  }

  #read<T extends object>(name: string, format: StoredFormat<T>): T | undefined {
    try {
      const text = readFileSync(name, 'utf8');
      const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${name}: ${what}`);
      return format.load(() => JSON.parse(text), { name, damaged });
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return undefined;
      this.#logger.warn({ error: errorMessage(error) }, 'ignoring a file of the fallback resolver');
      return undefined;
    }
  }
}

function toStored(manifest: Manifest): StoredManifest {
  const members = new Map<StackNames, string[]>();
  const resolvers = manifest.resolvers.map(({ asker: { stack, ...asker }, ...held }) => {
    if (stack) append(members, stack, held.containerId);
    return { ...held, asker };
  });
  const stacks = [...members].map(([names, containerIds]) => ({ names, containerIds }));
  return { ...manifest, resolvers, stacks };
}

function fromStored({ stacks = [], ...manifest }: StoredManifest): Manifest {
  const byContainer = new Map(
    stacks.flatMap(({ names, containerIds }) => containerIds.map((id) => [id, names] as const)),
  );
  const resolvers = manifest.resolvers.map((held) => {
    const stack = byContainer.get(held.containerId);
    return stack ? { ...held, asker: { ...held.asker, stack } } : held;
  });
  return { ...manifest, resolvers };
}

/** Synchronous like the manifest: the run directory is in memory, so the thread pool would cost more. */
function* writeAll(fd: number, pieces: Iterable<string>): Steps<void> {
  let text = '';
  for (const piece of pieces) {
    text += piece;
    if (text.length < WRITE_LENGTH) continue;
    writeFileSync(fd, text);
    text = '';
    yield;
  }
  writeFileSync(fd, text);
}

/** In chunks, so that a large network does not block the event loop. */
function* namesJson(networks: readonly NetworkNames[]): Generator<string> {
  yield `{"version":${NAMES_FORMAT.version},"networks":[`;
  for (const [index, { groups, ...rest }] of networks.entries()) {
    yield `${index > 0 ? ',' : ''}${JSON.stringify(rest).slice(0, -1)},"groups":[`;
    for (let at = 0; at < groups.length; at += CHUNK_SIZE) {
      yield `${at > 0 ? ',' : ''}${JSON.stringify(groups.slice(at, at + CHUNK_SIZE)).slice(1, -1)}`;
    }
    yield ']}';
  }
  yield ']}';
}
