import type { UserEndpoint } from '../../../common/api/access/users.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import type { Context } from '../../output/context.ts';
import { checkHosts, describeProblems, hostsOf, nameOf, type Served, updatePort } from './port.ts';

const BELOW_LEVEL = ['SWM_FAILED_PRECONDITION', 'SWM_NOT_IMPLEMENTED'];

/**
 * The hosts of a new context, of which the first is its own. Turns the user port on if no manager serves
 * users. `endpoint` is the admin's choice for the first. Throws CliError.
 */
export async function prepareEndpoints(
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
