import type { Command } from 'commander';
import type { IssuedCertificate, UserEndpoint } from '../../../common/api/access/users.ts';
import { isPort } from '../../../common/net/port.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import {
  checkContext,
  checkExportPath,
  type DockerContext,
  exportContext,
  saveContext,
} from './docker-context.ts';
import { prepareEndpoints } from './endpoints.ts';
import { describeExpiry } from './expiry.ts';
import { createKeyRequest } from './key-request.ts';
import { USER_API_PATH } from './port.ts';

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
    if (plan.isSaved) await saveContext(env, stored, tls);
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
