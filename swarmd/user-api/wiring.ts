import type { RequestListener, SwarmNodeApi } from '../api/index.ts';
import type { DaemonContext } from '../daemon-context.ts';
import { userApiAddress } from '../options/user-api-options.ts';
import { UserApi } from './user-api.ts';

export function createUserApi(
  context: DaemonContext,
  node: SwarmNodeApi,
  route: RequestListener,
): UserApi | undefined {
  const { userApiAddr, userApiSan: sans } = context.options;
  if (!userApiAddr) return undefined;
  const components = { ...context.base('user-api'), node, route, audit: context.audit };
  return new UserApi(components, { address: userApiAddress(userApiAddr), sans });
}
