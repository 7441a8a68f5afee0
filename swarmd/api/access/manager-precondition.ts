import type { IncomingMessage } from 'node:http';
import type { FastifyInstance } from 'fastify';
import {
  MANAGER_OF_HEADER,
  MISDIRECTED,
} from '../../../common/api/cluster/manager-precondition.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { catchUp, requireManager } from '../guards.ts';
import { httpErrorOf } from '../http/errors.ts';
import { clusterOf } from '../lookup.ts';
import type { SwarmNodeApi } from '../node-api.ts';

/** Longer than an election, so that a change of leader causes no failover. */
const LEADER_TIMEOUT_MS = 5_000;

interface Components {
  readonly node: SwarmNodeApi;
  readonly clock: Clock;
}

export function checkManagerPreconditions(app: FastifyInstance, components: Components): void {
  // A callback, so that a request without the header costs no promise.
  app.addHook('onRequest', ({ raw }, _reply, done) => {
    if (raw.headers[MANAGER_OF_HEADER] === undefined) return done();
    checkManagerPrecondition(components, raw).then(() => done(), done);
  });
}

/** Rejects with status 421 unless this node is what `MANAGER_OF_HEADER` asks for. */
export async function checkManagerPrecondition(
  { node, clock }: Components,
  { headers }: IncomingMessage,
): Promise<void> {
  const clusterId = headers[MANAGER_OF_HEADER];
  if (clusterId === undefined) return;
  // The cluster API forwards headers to workers, which would refuse this one.
  delete headers[MANAGER_OF_HEADER];
  try {
    const manager = requireManager(node);
    if (manager.readLocal(clusterOf).id !== clusterId) {
      throw new SwarmError('SWM_NOT_MANAGER', 'This node is a manager of another swarm.');
    }
    if (!manager.leader()) await catchUp(manager, clock, LEADER_TIMEOUT_MS);
  } catch (error) {
    const { message, code } = httpErrorOf(error);
    throw Object.assign(new Error(message), { statusCode: MISDIRECTED, code });
  }
}
