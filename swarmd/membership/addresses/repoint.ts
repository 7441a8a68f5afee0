// `join` on a node that is a member already.
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { errorMessage, forbidden, SwarmError } from '../../../common/base/errors.ts';
import { parseJoinToken } from '../../../manager/index.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import type { JoinRequest } from '../../api/node-api.ts';
import type { Membership } from '../membership.ts';
import type { NodeRecord } from '../node-files.ts';
import { amendedRecord, DEFAULT_LISTEN_ADDR } from '../node-record.ts';

/** Covers the leader's wait for heartbeats from the node's former address. */
const CONNECT_TIMEOUT_MS = 25_000;
const RETRY_MS = 500;

/** The token only names the swarm: the node's certificate authenticates it. */
export function isTokenOf({ securityConfig }: Membership, token: string): boolean {
  try {
    return parseJoinToken(token).rootDigest.equals(securityConfig.rootCa.digest);
  } catch {
    return false;
  }
}

/** `stored` with the addresses that the request names. */
export function repointedRecord(stored: NodeRecord, request: JoinRequest): NodeRecord {
  const listenAddr = request.listenAddr === DEFAULT_LISTEN_ADDR ? '' : request.listenAddr;
  if (!listenAddr && !request.advertiseAddr && !request.dataPathAddr) return stored;
  return { ...amendedRecord(stored, { ...request, listenAddr }), managers: stored.managers };
}

/**
 * Throws if the request asks for another role or availability than the node has: only managers change those.
 * A manager that needs repointing may use the worker token. Returns false if no manager could be asked.
 */
export async function refuseOtherSpec(
  { nodeId, securityConfig }: Membership,
  request: JoinRequest,
  { remotes, isNeeded }: { readonly remotes: readonly string[]; readonly isNeeded: boolean },
): Promise<boolean> {
  const answer = await securityConfig.checkJoin(remotes, request.joinToken);
  if (!answer) return false;
  const { role, tokenRole = role, availability } = answer;
  const refuse = (state: string, command: string): never => {
    throw new SwarmError('SWM_UNAVAILABLE', `This node is already part of a swarm, ${state}.`, {
      hint: `To change that, run "${command} ${nodeId}" on a manager.`,
    });
  };
  if (role === NodeRole.WORKER && tokenRole !== role)
    refuse('as a worker', 'swarmctl node promote');
  if (role === NodeRole.MANAGER && tokenRole !== role && !isNeeded)
    refuse('as a manager', 'swarmctl node demote');
  if (request.availability !== undefined && request.availability !== availability) {
    const [has, wanted] = [availability, request.availability].map((one) =>
      Availability[one].toLowerCase(),
    );
    refuse(`with the availability ${has}`, `swarmctl node update --availability ${wanted}`);
  }
  return true;
}

/** Resolves once the node has a session. A manager need only reach another: the quorum may come later. */
export async function connectTo(
  clock: Clock,
  membership: Membership,
  remotes: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const end = clock.monotonic() + CONNECT_TIMEOUT_MS;
  let failure = '';
  for (let attempt = 0; clock.monotonic() < end; attempt++) {
    const addr = remotes[attempt % remotes.length] as string;
    const { agent, manager } = membership;
    if (manager) {
      failure = await manager.discoverPeers(addr).then(() => '', errorMessage);
      if (!failure) return;
    } else {
      if (agent?.isConnected) return;
      agent?.suggestManager({ nodeId: '', addr });
    }
    await sleep(clock, RETRY_MS, signal);
    if (membership.refusal) throw forbidden(membership.refusal);
  }
  const reason =
    failure || membership.problem || membership.agent?.connectionError || 'no response';
  throw new SwarmError('SWM_UNAVAILABLE', `cannot reconnect to ${remotes.join(', ')}: ${reason}`, {
    hint: 'The node is still a member of its swarm. Check the address of the manager.',
  });
}
