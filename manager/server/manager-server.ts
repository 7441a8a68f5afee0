import {
  AnonymousRateLimit,
  authorizationInterceptor,
  type NodeAccessSource,
  nodeAccessIn,
  OpenCalls,
  onAccessRevoked,
} from '../access/ca/index.ts';
import { type RpcListener, RpcServer } from '../rpc/rpc-server.ts';
import { CatchUp } from './catch-up.ts';
import { addManagerServices, type ManagerServicesComponents } from './manager-services.ts';

/**
 * What listens on port 2377. Each call is authorized by what the store says of its caller, and ends
 * when that says otherwise.
 */
export function createManagerServer(
  components: Omit<ManagerServicesComponents, 'server' | 'catchUp'>,
): RpcListener {
  const { clock, store, securityConfig: security, identity, createServer } = components;
  const catchUp = new CatchUp(components);
  const nodeAccess: NodeAccessSource = {
    of: (nodeId) => store.view((tx) => nodeAccessIn(tx, identity().clusterId, nodeId)),
    certificateOf: (nodeId) =>
      store.view((tx) => tx.get('node', nodeId)?.certificate?.certificate.toString() ?? ''),
    catchUp: () => catchUp.run(),
  };
  const openCalls = new OpenCalls();
  onAccessRevoked(store, () => openCalls.review());
  const anonymousRateLimit = new AnonymousRateLimit(clock);
  const interceptors = [
    authorizationInterceptor({ identity, nodeAccess, openCalls, anonymousRateLimit }),
  ];
  const init = { clock, security, interceptors };
  const server = createServer?.(init) ?? new RpcServer(init);
  addManagerServices({ ...components, server, catchUp });
  return server;
}
