import type { FastifyReply } from 'fastify';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { RECOVERY_LIMITS } from '../../../../common/limits/recovery.ts';
import { recoveryStatus, validateTargetAccess } from '../../../../manager/index.ts';
import { NodeSpec_Availability as Availability } from '../../../../proto/gen/swarm/specs.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { availabilities } from '../../convert/cluster/node.ts';
import { targetSpecFromApi } from '../../convert/data/backup-access.ts';
import { alreadyInSwarm, requireManager } from '../../guards.ts';
import { notImplemented } from '../../http/errors.ts';
import { readJson } from '../../http/json-body.ts';
import { clientSignal, progressReply } from '../../http/stream-reply.ts';
import type { Recovery } from '../../recovery.ts';

/** Not Docker's: a new cluster from the backups of a lost one. */
export const swarmRecoveryRoutes: RouteGroup = (app, components) => {
  app.post('/swarm/recovery/plan', async (_request, reply) =>
    (await recoveryFor(components, reply)).plan(),
  );

  app.post('/swarm/recovery', async (_request, reply) => {
    const recovery = await recoveryFor(components, reply);
    await progressReply(reply, async (emit) => emit({ NodeID: await recovery.run(emit) }));
  });

  app.get('/swarm/recovery', async () => {
    const tx = await requireManager(components.node).read((committed) => committed);
    const steps = recoveryStatus(tx, components.clock.now());
    return new TimeSlices(components, 'recovery: status').run(steps);
  });
};

async function recoveryFor(
  { node, openRecovery }: ApiComponents,
  reply: FastifyReply,
): Promise<Recovery> {
  const json = await readJson(reply.request);
  if (node.state().localNodeState !== 'inactive') throw alreadyInSwarm();
  const target = targetSpecFromApi(json);
  validateTargetAccess(target);
  const minNodes = json.count('Nodes');
  checkLimit(RECOVERY_LIMITS.nodes, 'Nodes', minNodes);
  if (!openRecovery) throw notImplemented('this daemon cannot read backup targets');
  return openRecovery({
    target,
    minNodes,
    clusterId: json.string('ClusterID'),
    backupId: json.string('BackupID'),
    isRehearsal: json.boolean('Rehearsal'),
    keepsVolumes: json.boolean('KeepVolumes'),
    acceptsLoss: json.boolean('AcceptDataLoss'),
    listenAddr: json.string('ListenAddr'),
    advertiseAddr: json.string('AdvertiseAddr'),
    dataPathAddr: json.string('DataPathAddr'),
    availability: availabilities.fromField(json, 'Availability', Availability.ACTIVE),
    signal: clientSignal(reply),
  });
}
