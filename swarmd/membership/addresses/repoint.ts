// `join` on a node that is a member already.
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { errorMessage, SwarmError } from '../../../common/errors.ts';
import { parseJoinToken } from '../../../manager/index.ts';
import type { JoinRequest } from '../../api/node-api.ts';
import { hostOf } from '../../machine/addresses.ts';
import type { Membership } from '../membership.ts';
import type { NodeRecord } from '../node-files.ts';
import { amendedRecord } from '../node-record.ts';

/** Covers the leader's wait for heartbeats from the node's former address. */
const CONNECT_TIMEOUT_MS = 25_000;
const RETRY_MS = 500;
/** What clients send without `--listen-addr`. */
const DEFAULT_LISTEN_ADDR = '0.0.0.0:2377';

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
  const isSeparate = stored.dataPathAddr !== hostOf(stored.advertiseAddr);
  const dataPathAddr = request.dataPathAddr || (isSeparate ? stored.dataPathAddr : '');
  const amended = amendedRecord(stored, { ...request, listenAddr, dataPathAddr, dataPathPort: 0 });
  return { ...amended, managers: stored.managers };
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
    if (membership.refusal) throw new SwarmError('SWM_PERMISSION_DENIED', membership.refusal);
  }
  const reason =
    failure || membership.problem || membership.agent?.connectionError || 'no response';
  throw new SwarmError('SWM_UNAVAILABLE', `cannot reconnect to ${remotes.join(', ')}: ${reason}`, {
    hint: 'The node is still a member of its swarm. Check the address of the manager.',
  });
}
