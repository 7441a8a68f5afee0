import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import type { IssuedCertificate, UserEndpoint } from '../../../common/api/access/users.ts';
import { isPort } from '../../../common/net/port.ts';
import type { TlsIdentity } from '../../../common/net/tls-files.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { packContext } from '../../contexts/archive.ts';
import { MANAGERS_FIELD, type StoredManagers } from '../../contexts/failover/endpoints.ts';
import {
  checkContextName,
  contextHost,
  newContext,
  readContext,
  type StoredContext,
  writeContext,
} from '../../contexts/store.ts';
import type { Context } from '../../output/context.ts';
import { describeExpiry } from './expiry.ts';
import { createKeyRequest } from './key-request.ts';
import {
  checkHosts,
  describeProblems,
  hostsOf,
  nameOf,
  type Served,
  USER_API_PATH,
  updatePort,
} from './port.ts';

const BELOW_LEVEL = ['SWM_FAILED_PRECONDITION', 'SWM_NOT_IMPLEMENTED'];

export interface ContextFlags {
  readonly context?: string;
  readonly output?: string;
  readonly endpoint?: string;
}

/** Where a new certificate will go. */
export interface ContextPlan {
  readonly name: string;
  readonly user: string;
  readonly served: UserEndpoint;
  /** `--endpoint`, as a URL. */
  readonly endpoint: string | undefined;
  readonly isSaved: boolean;
  readonly output: string | undefined;
}

interface DockerContext {
  readonly name: string;
  readonly user: string;
  /** The first is the context's own, and the only one that `docker` uses. */
  readonly hosts: readonly string[];
  /** Unknown to releases before 0.4.0. */
  readonly clusterId: string | undefined;
}

export function addContextFlags(command: Command): Command {
  return command
    .option('--context <name>', 'name of the Docker context to write (default: swarm-USER)')
    .option('-o, --output <file>', 'write the context to a file for "context import" instead')
    .option(
      '--endpoint <host:port>',
      "address that the context tries first, such as a load balancer's (default: this manager's)",
    );
}

/** Checks what it can before anything is issued. Throws CliError. */
export async function planContext(
  { api, env }: Context,
  user: string,
  { context: name, output, endpoint: address }: ContextFlags,
): Promise<ContextPlan> {
  const endpoint = address === undefined ? undefined : hostOf(address);
  const served = await api.get<UserEndpoint>(USER_API_PATH);
  const host = endpoint ?? served.Host;
  if (!host && !served.Cluster) {
    throw new CliError(
      'this manager does not serve users: set "user-api-addr: 0.0.0.0:2378" in /etc/swarm/swarmd.yaml and restart swarmd, or upgrade the cluster to 0.4.0',
    );
  }
  const isSaved = output === undefined || name !== undefined;
  const plan = { name: name ?? `swarm-${user}`, user, served, endpoint, isSaved, output };
  if (isSaved) checkContext(env, { ...plan, hosts: [host ?? ''], clusterId: served.Cluster?.ID });
  if (output !== undefined) checkExportPath(output);
  return plan;
}

/** Makes a key, has it certified, and writes the context. Only the CSR is sent. Returns the credential's ID. */
export async function issueContext(
  context: Context,
  userId: string,
  plan: ContextPlan,
  fields: { readonly Description?: string; readonly ExpiresAt?: string } = {},
): Promise<string> {
  const { api, env, err } = context;
  const { name, user, served, output } = plan;
  const hosts = await prepareEndpoints(context, served, plan.endpoint);
  const stored: DockerContext = { name, user, hosts, clusterId: served.Cluster?.ID };
  const { key, csr } = createKeyRequest();
  const issued = await api.post<IssuedCertificate>(`/users/${userId}/certificates`, {
    body: { ...fields, CSR: csr },
  });
  const tls = { ca: served.CACertificate, cert: issued.Certificate, key };
  try {
    if (output !== undefined) await exportContext(output, stored, tls);
    if (plan.isSaved) await writeContext(env, metaOf(stored), tls);
  } catch (error) {
    await api.delete(`/users/${userId}/credentials/${issued.ID}`).catch(() => undefined);
    throw new CliError(`cannot write the Docker context: ${(error as Error).message}`);
  }
  err.write(
    `Issued a certificate for ${hosts.join(', ')} that expires ${describeExpiry(issued.ExpiresAt)}.\n`,
  );
  if (plan.isSaved) err.write(`To use it: swarmctl context use ${name}\n`);
  if (output !== undefined) {
    err.write(
      `${output} contains the private key. To use it: swarmctl context import ${name} ${output}\n`,
    );
  }
  return issued.ID;
}

function hostOf(endpoint: string): string {
  const address = /^(?:tcp:\/\/)?((?:\[[\da-f:.]+\]|[\w.-]+):\d{1,5})$/i.exec(endpoint)?.[1];
  const port = Number(address?.slice(address.lastIndexOf(':') + 1));
  if (isPort(port)) return `tcp://${address}`;
  throw new CliError(`invalid --endpoint ${endpoint}: use host:port`);
}

/**
 * The hosts of a new context, of which the first is its own. Turns the user port on if no manager serves
 * users. `endpoint` is the admin's choice for the first. Throws CliError.
 */
async function prepareEndpoints(
  context: Context,
  before: UserEndpoint,
  endpoint: string | undefined,
): Promise<string[]> {
  if (!before.Cluster) return [endpoint ?? before.Host ?? ''];
  const { served, isChanged } = await openPort(context, before as Served, endpoint);
  const hosts = [...new Set([...(endpoint ? [endpoint] : []), ...hostsOf(served.Cluster)])];
  // The user may be elsewhere than the admin, so a chosen address is taken on trust.
  if (endpoint) return hosts;
  const problems = await checkHosts(served, hosts, isChanged);
  if (problems.size === 0) return hosts;
  const text = await describeProblems(context, problems);
  const working = hosts.filter((host) => !problems.has(host));
  if (working.length === 0 && served.Cluster.Enabled) {
    throw new CliError(
      `${text}\nThen run this again. If the user reaches a manager that this computer does not, name it with --endpoint HOST:PORT.`,
    );
  }
  context.err.write(`WARNING: ${text}\n`);
  // An address from a node's options stays first, as the admin configured it.
  return served.Cluster.Enabled ? [...working, ...problems.keys()] : hosts;
}

async function openPort(
  context: Context,
  served: Served,
  endpoint: string | undefined,
): ReturnType<typeof updatePort> {
  const { Enabled, Managers, Names } = served.Cluster;
  // The admin has chosen the managers that serve users.
  if (!Enabled && Managers.some(({ HasOption }) => HasOption)) return { served, isChanged: false };
  const name = endpoint && nameOf(endpoint);
  const isCovered = [...Names, ...hostsOf(served.Cluster).map(nameOf)].includes(name ?? '');
  // The certificate of whichever manager the endpoint leads to must have its name.
  const names = name && !isCovered ? [...Names, name] : undefined;
  const update = { Enabled: Enabled ? undefined : true, Names: names };
  const result = await updatePort(context, served, update).catch((error: unknown) => {
    // Below feature level 4, the endpoint may be an older manager, whose options are unknown.
    const isTooOld = error instanceof ApiError && BELOW_LEVEL.includes(error.code ?? '');
    if (endpoint && isTooOld) return { served, isChanged: false };
    throw error;
  });
  if (!Enabled && result.isChanged) {
    context.err.write(
      `Opened port ${result.served.Cluster.Port}/tcp on the managers. It admits only users; to close it: swarmctl user config --disable\n`,
    );
  }
  return result;
}

/** Throws CliError unless the context is new, or an earlier one for the same user and cluster. */
function checkContext(env: NodeJS.ProcessEnv, context: DockerContext): void {
  const { name } = context;
  checkContextName(name);
  const old = readContext(env, name);
  const isSameUser = old?.Metadata?.Description === metaOf(context).Metadata?.Description;
  if (!old) return;
  const oldId = (old.Metadata?.[MANAGERS_FIELD] as StoredManagers | undefined)?.ClusterID;
  const isSameCluster =
    contextHost(old) === context.hosts[0] || (oldId && oldId === context.clusterId);
  if (isSameUser && isSameCluster) return;
  throw new CliError(
    `Docker context "${name}" exists for another user or host: use --context NAME, or run "swarmctl context rm ${name}"`,
  );
}

function checkExportPath(path: string): void {
  if (existsSync(path)) throw new CliError(`${path} exists: remove it, or choose another --output`);
}

/** Writes the archive that `docker context import` reads. */
async function exportContext(
  path: string,
  context: DockerContext,
  tls: TlsIdentity,
): Promise<void> {
  await writeFile(path, packContext(metaOf(context), tls), { flag: 'wx', mode: 0o600 });
}

function metaOf({ name, user, hosts, clusterId }: DockerContext): StoredContext {
  const managers = clusterId && { ClusterID: clusterId, Hosts: hosts };
  return newContext(name, hosts[0] ?? '', {
    Description: `swarm user ${user}`,
    ...(managers && { [MANAGERS_FIELD]: managers satisfies StoredManagers }),
  });
}
