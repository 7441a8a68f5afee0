// Reaches the engine of each source node: a manager serves only its own volumes and containers.

import { json } from 'node:stream/consumers';
import type { Info, NodeObject } from '../../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { splitOnce } from '../../../../common/base/text.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { hostOf } from '../../../../common/net/ip-port.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ApiClient } from '../../../client/client.ts';
import { filesIn } from '../../../client/connection.ts';
import {
  destinationUrl,
  parseDestination,
  type SshDestination,
} from '../../../client/ssh/destination.ts';
import { hostnameOf } from '../model.ts';
import { findNode } from '../plan/nodes.ts';
import { unique } from '../plan/scope.ts';

export interface SourceFlags {
  readonly from: string;
  readonly compose?: boolean;
  readonly sourceNode: readonly string[];
  readonly sourceCerts?: string;
}

export interface Engine {
  readonly api: ApiClient;
  readonly info: Info;
}

export interface Engines {
  /** Both by node ID. */
  readonly reached: Map<string, Engine>;
  readonly unreachable: Map<string, string>;
}

interface Address {
  readonly host: string;
  readonly jump?: SshDestination;
}

export async function connectManager(flags: SourceFlags): Promise<Engine> {
  const engine = await connect({ host: flags.from }, flags).catch((error: unknown) => {
    throw new CliError(`cannot reach Docker at the source: ${errorMessage(error)}`);
  });
  const { ControlAvailable, LocalNodeState } = engine.info.Swarm ?? {};
  if (ControlAvailable || flags.compose) return engine;
  const remedy =
    LocalNodeState === 'locked'
      ? 'run "docker swarm unlock" there'
      : 'give --from a manager, or add --compose for a Compose project';
  throw new CliError(`${flags.from} is not an active swarm manager: ${remedy}`);
}

/** One node at a time, since ssh may ask about each host key. */
export async function connectNodes(
  manager: Engine,
  nodes: readonly NodeObject[],
  flags: SourceFlags,
): Promise<Engines> {
  const given = new Map(
    flags.sourceNode
      .map((pair) => splitOnce(pair, '='))
      .map(([name, host]) => [findNode(nodes, name, 'source').ID, host]),
  );
  const reached = new Map([[manager.info.Swarm.NodeID, manager]]);
  const unreachable = new Map<string, string>();
  for (const node of nodes.filter(({ ID }) => !reached.has(ID))) {
    const host = given.get(node.ID);
    const failures: string[] = [];
    for (const address of host ? [{ host }] : addressesOf(node, manager.api.host)) {
      try {
        const engine = await connect(address, flags);
        if (engine.info.Swarm?.NodeID !== node.ID)
          throw new CliError(`${address.host} is another machine, ${engine.info.Name}`);
        reached.set(node.ID, engine);
        break;
      } catch (error) {
        failures.push(errorMessage(error).replace(/\s+/g, ' '));
      }
    }
    if (reached.has(node.ID)) continue;
    if (host) throw new CliError(`cannot reach source node ${hostnameOf(node)}: ${failures[0]}`);
    unreachable.set(
      node.ID,
      failures[0] ?? (node.Status.State === 'down' ? 'it is down' : '--from is no SSH address'),
    );
  }
  return { reached, unreachable };
}

/** Through the manager first: a node's address is often private. Its host name may be an ssh alias. */
export function addressesOf(node: NodeObject, from: string): Address[] {
  if (node.Status.State === 'down' || !from.startsWith('ssh://')) return [];
  const manager = parseDestination(from);
  const urls = (host: string) =>
    /^\w[\w.:-]*$/.test(host)
      ? unique([manager.port, undefined]).map((port) => destinationUrl({ ...manager, host, port }))
      : [];
  // Docker may report 0.0.0.0 as the status address of a manager.
  const byAddress = urls(node.ManagerStatus ? hostOf(node.ManagerStatus.Addr) : node.Status.Addr);
  return [
    ...byAddress.map((host) => ({ host, jump: manager })),
    ...[...urls(hostnameOf(node)), ...byAddress].map((host) => ({ host })),
  ];
}

async function connect(
  { host, jump }: Address,
  { sourceCerts: certs }: SourceFlags,
): Promise<Engine> {
  const url = host.includes('://') ? host : `ssh://${host}`;
  const tls = certs && filesIn(certs);
  const attempt = async (...program: string[]) => {
    const api = new ApiClient(url, { ...tls, ssh: { program, jump } });
    const signal = AbortSignal.timeout(IMPORT_LIMITS.connect.max * 1000);
    return { api, info: (await json(await api.stream('GET', '/info', { signal }))) as Info };
  };
  try {
    return await attempt('docker');
  } catch (error) {
    const message = errorMessage(error);
    if (
      url.startsWith('ssh://') &&
      /connect: permission denied|permission denied while/.test(message)
    ) {
      return attempt('sudo', '-n', 'docker').catch(() => {
        throw new CliError(`${url}: the user needs the group docker, or sudo without a password`);
      });
    }
    // The client's advice is about swarmd and the flags for the target.
    throw new CliError(
      message
        .replace(/^Cannot connect to swarmd at (.*)\. Is swarmd.*/, '$1')
        .replace(/(TLS client certificate): .*/, '$1: add --source-certs DIR'),
    );
  }
}
