import { isIPv6 } from 'node:net';
import { SwarmError } from '../../../common/base/errors.ts';
import { hostOf } from '../../../common/net/ip-port.ts';
import { isUnspecifiedAddress } from '../../../common/net/unspecified-address.ts';
import { toServiceError } from '../../../common/system/grpc/errors.ts';
import type {
  RaftJoinRequest,
  RaftMembershipServiceServer,
} from '../../../proto/gen/swarm/raft.ts';
import type { Consensus } from '../consensus.ts';
import { noLeader } from '../errors.ts';
import { LEADER_KEY } from '../transport/raft-metadata.ts';
import {
  type AnyCall,
  checkManager,
  type RaftServiceComponents,
  running,
} from '../transport/raft-service.ts';

/** The join and leave RPCs. The leader serves them; other managers redirect to it. */
export function createRaftMembershipService(
  components: RaftServiceComponents & {
    /** Throws when a node's release is too old for a Raft member. */
    readonly checkLevel?: (nodeId: string, featureLevel: number | undefined) => void;
  },
): RaftMembershipServiceServer {
  return {
    join: atLeader(components, async (consensus, nodeId, request: RaftJoinRequest, call) => {
      components.checkLevel?.(nodeId, request.featureLevel);
      const addr = reachableAddr(request.addr, call.getPeer());
      const { raftId } = await consensus.addMember({ nodeId, addr, raftId: request.raftId });
      return { raftId, membership: consensus.membership() };
    }),
    leave: atLeader(components, async (consensus, nodeId) => {
      const member = consensus.members().find((each) => each.nodeId === nodeId);
      if (member) await consensus.removeMember(member.raftId);
      return {};
    }),
  };
}

type UnaryCall<Q> = AnyCall & { readonly request: Q };
type Callback<R> = (error: ReturnType<typeof toServiceError> | null, response?: R) => void;

function atLeader<Q, R>(
  components: RaftServiceComponents,
  handle: (consensus: Consensus, nodeId: string, request: Q, call: AnyCall) => Promise<R>,
): (call: UnaryCall<Q>, callback: Callback<R>) => void {
  return (call, callback) => {
    const run = async () => {
      const consensus = running(components);
      if (!consensus.leader()?.self) throw elsewhere(consensus);
      // A newly elected or deposed leader may not know of a recent promotion yet.
      await consensus.readIndex();
      const { nodeId } = checkManager(components, call);
      return handle(consensus, nodeId, call.request, call);
    };
    run().then(
      (response) => callback(null, response),
      (error) => {
        const failure = toServiceError(error);
        const leader = components.consensus()?.leader();
        if (leader && !leader.self) failure.metadata?.set(LEADER_KEY, leader.addr);
        callback(failure);
      },
    );
  };
}

function elsewhere(consensus: Consensus): SwarmError {
  const leader = consensus.leader();
  if (!leader) return noLeader(consensus.members());
  return new SwarmError('SWM_NOT_LEADER', `The leader is the manager at ${leader.addr}.`);
}

/** Replaces a wildcard host with the source address of the call. */
export function reachableAddr(addr: string, peer: string): string {
  const port = addr.slice(addr.lastIndexOf(':') + 1);
  const host = hostOf(addr);
  if (host !== '' && !isUnspecifiedAddress(host)) return addr;
  const seen = hostOf(peer).replace(/^::ffff:/, '');
  return isIPv6(seen) ? `[${seen}]:${port}` : `${seen}:${port}`;
}
