import type { Duplex } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import { SwarmError } from '../../common/base/errors.ts';
import { byteStream } from '../../common/system/grpc/byte-stream.ts';
import { ApiTunnelService } from '../../proto/gen/swarm/api_tunnel.ts';
import { CAService, NodeCAService } from '../../proto/gen/swarm/ca.ts';
import { ControlStreamService } from '../../proto/gen/swarm/control.ts';
import { DispatcherService, ResourceAllocatorService } from '../../proto/gen/swarm/dispatcher.ts';
import { type GossipTunnelServer, GossipTunnelService } from '../../proto/gen/swarm/gossip.ts';
import { LogBrokerService, LogsService } from '../../proto/gen/swarm/logs.ts';
import { RaftMembershipServiceService, RaftService } from '../../proto/gen/swarm/raft.ts';
import { NodeRole } from '../../proto/gen/swarm/types.ts';
import {
  AnonymousRateLimit,
  authorizationInterceptor,
  type Caller,
  callerOf,
  caService,
  checkJoinHandler,
  type NodeAccessSource,
  nodeAccessIn,
  nodeCaService,
  OpenCalls,
  onAccessRevoked,
  refuseIncompatibleNode,
  trustBundleOf,
} from '../access/ca/index.ts';
import { checkRaftJoin } from '../admission/feature-gate.ts';
import {
  type Consensus,
  createRaftMembershipService,
  createRaftService,
} from '../consensus/index.ts';
import type { LeaderComponents } from '../leader/components.ts';
import type { LeaderRole } from '../leader/leader-role.ts';
import { waitForNextLeader } from '../leader/leader-wait.ts';
import { dispatcherService } from '../nodes/dispatcher/service.ts';
import { type RpcListener, RpcServer, type RpcServerComponents } from '../rpc/rpc-server.ts';
import type { RequestId, Store } from '../store/types.ts';
import { logBrokerService, logsService } from '../workloads/logbroker/service.ts';
import { resourceAllocatorService } from '../workloads/networks/attachments.ts';
import { type AcceptApiTunnel, apiTunnelService } from './api-tunnel.ts';
import { CatchUp } from './catch-up.ts';
import { controlService } from './control/service.ts';
import { type LeaderProxyComponents, leaderProxy } from './leader-proxy.ts';
import type { ControlApi, OperationContext } from './operations.ts';
import { retryingService } from './retrying-service.ts';

/** Hands a tunnel from an authenticated node to the gossip of this manager's node. */
type AcceptGossipTunnel = (nodeId: string, stream: Duplex) => void;

/** What port 2377 needs from the daemon. */
export interface ServerComponents
  extends Pick<LeaderComponents, 'clock' | 'logger' | 'securityConfig'> {
  /** Makes the server of port 2377; by default gRPC over TLS on a socket. */
  readonly createServer?: ((components: RpcServerComponents) => RpcListener) | undefined;
  readonly acceptGossipTunnel?: AcceptGossipTunnel | undefined;
  readonly acceptApiTunnel?: AcceptApiTunnel | undefined;
}

export interface ManagerServicesComponents extends ServerComponents, LeaderProxyComponents {
  readonly server: RpcListener;
  readonly store: Store;
  /** Undefined until this manager is a Raft member. */
  readonly consensus: () => Consensus | undefined;
  /** What runs while this manager leads. */
  readonly role: () => LeaderRole | undefined;
  /** The control operations here; they throw SWM_NOT_LEADER elsewhere than at the leader. */
  readonly control: (request?: RequestId) => ControlApi;
  /** The same at the leader, wherever that is. */
  readonly routedControl: ControlApi;
  readonly controlContext: OperationContext;
  readonly catchUp: Pick<CatchUp, 'run'>;
}

/** The wait for a leader has an end of its own. */
const NEVER = new AbortController().signal;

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

/** Everything that port 2377 serves. What only the leader can do is passed on to it. */
export function addManagerServices(components: ManagerServicesComponents): void {
  const { server, clock, securityConfig, store, consensus } = components;
  const leading = () => components.role() ?? throwStarting();
  const authority = () => leading().authority;

  server.add(RaftService, createRaftService({ consensus, callerOf }));
  // Not forwarded: it says itself where the leader is.
  server.add(
    RaftMembershipServiceService,
    createRaftMembershipService({
      consensus,
      callerOf: (call) => currentRole(store, callerOf(call)),
      checkLevel: (nodeId, level) => store.view((tx) => checkRaftJoin(tx, nodeId, level)),
    }),
  );
  server.add(GossipTunnelService, gossipTunnelService(components.acceptGossipTunnel));
  server.add(ApiTunnelService, apiTunnelService(components.acceptApiTunnel));
  const lastApplied = () => consensus()?.lastApplied;
  server.add(ControlStreamService, controlService({ ...components, lastApplied }));
  // The join tokens are in the store too, and must go with the root that is told.
  const rootCaPem = async () => {
    // For a moment only, as there may be no leader: then it is the last one that is known here.
    await components.catchUp.run().catch(() => undefined);
    const cluster = store.view((tx) => tx.get('cluster', securityConfig.identity.clusterId));
    return trustBundleOf(cluster?.rootCa).toString() || securityConfig.rootCaPem;
  };
  const ca = caService({ clock, rootCaPem, authority });
  server.add(CAService, {
    ...leaderProxy(components, CAService, ca),
    // Every manager knows it, and who wants to join should not need a leader for it.
    getRootCaCertificate: ca.getRootCaCertificate,
  });
  const nodeCa = nodeCaService({ authority, forget: (nodeId) => forgetNode(components, nodeId) });
  server.add(NodeCAService, {
    ...leaderProxy(components, NodeCAService, nodeCa),
    checkJoin: checkJoinHandler(store),
    // Not forwarded: a leader of release 333c462d does not have this method.
    nodeCertificateStatus: refuseIncompatibleNode({
      ...components,
      members: () => consensus()?.members() ?? [],
      removeNode: (nodeId) => components.routedControl.removeNode({ nodeId, force: false }),
    }),
  });
  const dispatcher = dispatcherService({ dispatcher: () => leading().dispatcher, callerOf });
  server.add(DispatcherService, leaderProxy(components, DispatcherService, dispatcher));
  const broker = () => leading().logBroker;
  const logBroker = logBrokerService({ broker, callerOf });
  server.add(LogBrokerService, leaderProxy(components, LogBrokerService, logBroker));
  // For the other managers, which ask the leader themselves.
  server.add(LogsService, logsService({ broker }));
  const attachments = resourceAllocatorService(() => components.controlContext);
  const attaching = leaderProxy(components, ResourceAllocatorService, attachments);
  const ready = async () => {
    const running = consensus();
    if (running) await waitForNextLeader({ clock, consensus: running }, NEVER);
  };
  server.add(ResourceAllocatorService, retryingService({ clock, ready }, attaching));
}

/** It may have become a Raft member before it found that it could not join. */
async function forgetNode(
  { consensus, control }: ManagerServicesComponents,
  nodeId: string,
): Promise<void> {
  const member = consensus()
    ?.members()
    .find((each) => each.nodeId === nodeId);
  if (member) await consensus()?.removeMember(member.raftId);
  await control().removeNode({ nodeId, force: true });
}

/**
 * A demoted manager keeps its certificate for a while, with which it must not become a Raft member
 * again: here the role that the store knows counts.
 */
function currentRole(store: Store, caller: Caller): Caller {
  const node = store.view((tx) => tx.get('node', caller.nodeId));
  const isManager = node?.role === NodeRole.MANAGER && node.spec?.desiredRole === NodeRole.MANAGER;
  return isManager ? caller : { ...caller, role: NodeRole.WORKER };
}

function throwStarting(): never {
  throw new SwarmError('SWM_NOT_LEADER', 'this manager is still starting as the leader');
}

function gossipTunnelService(accept: AcceptGossipTunnel | undefined): GossipTunnelServer {
  return {
    open(call) {
      const stream = byteStream(call, () => call.end());
      if (!accept) return void stream.destroy();
      call.sendMetadata(new Metadata());
      accept(callerOf(call).nodeId, stream);
    },
  };
}
