import { Client } from '@grpc/grpc-js';
import type { Clock } from '../../../../common/async/clock.ts';
import { deadline } from '../../../../common/async/deadline.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { type Random, shuffled } from '../../../../common/base/random.ts';
import { isRemovedFromSwarm } from '../../../../common/cluster/removed-node.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { GRPC_OPTIONS } from '../../../../common/system/grpc/options.ts';
import { NodeCAService } from '../../../../proto/gen/swarm/ca.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { callAndClose } from '../../../rpc/unary.ts';
import { identityOfCertificate } from '../pki/identity.ts';
import type { NodeFiles } from '../pki/state-files.ts';
import { CredentialSource, createClientCredentials } from './credentials.ts';
import { tryEach } from './try-each.ts';

const LIMIT_MS = 5_000;

/** What a machine joins with, and takes that back with. */
export interface JoinComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface WithdrawalRequest {
  /** Of the node that is to be forgotten. */
  readonly files: NodeFiles;
  /** Managers to tell, `host:port`; one is enough. */
  readonly remotes: readonly string[];
}

/**
 * Takes a join back that failed after the certificate was issued: the managers remove the record of
 * the node, and its certificate is void. Never rejects: whoever joins has an error of his own to
 * tell. A node of which nobody could be told is removed by the leader after a day.
 */
export async function withdraw(
  { clock, random, logger }: JoinComponents,
  { files, remotes }: WithdrawalRequest,
): Promise<void> {
  const { nodeId, clusterId } = identityOfCertificate(files.certificatePem);
  const wanted = { role: NodeRole.MANAGER, clusterId, nodeId: '' };
  const credentials = createClientCredentials(new CredentialSource(files), wanted);
  const limit = deadline(clock, LIMIT_MS);
  try {
    await tryEach(shuffled(random, remotes), async (remote) => {
      const client = new Client(remote, credentials, GRPC_OPTIONS);
      const options = { clock, timeoutMs: LIMIT_MS, signal: limit.signal };
      await callAndClose(client, NodeCAService.withdraw, {}, options).catch(unlessRemoved);
    });
    logger.info({ nodeId }, 'join failed; the managers removed this node');
  } catch (error) {
    const details = { nodeId, err: errorMessage(error) };
    logger.warn(details, 'join failed; the managers still list this node');
  } finally {
    limit.cancel();
  }
}

/** Its removal ends all calls of a node, that by which it asked for it too. */
function unlessRemoved(error: unknown): void {
  if (error instanceof SwarmError && isRemovedFromSwarm(error.message)) return;
  throw error;
}
