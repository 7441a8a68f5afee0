import type { RequestListener, SwarmNodeApi } from '../api/index.ts';
import { userApiAddress } from '../options/user-api-options.ts';
import { UserPort } from '../user-api/user-port.ts';
import type { DaemonContext } from './context.ts';

export function createUserApi(
  context: DaemonContext,
  node: SwarmNodeApi,
  route: RequestListener,
): UserPort {
  const { userApiAddr, userApiSan: sans } = context.options;
  const components = { ...context.base('user-api'), node, route, audit: context.audit };
  return new UserPort(components, {
    address: userApiAddr ? userApiAddress(userApiAddr) : undefined,
    sans,
  });
}
