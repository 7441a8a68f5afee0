import type { FastifyReply, FastifyRequest } from 'fastify';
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
import { Query } from '../../http/query.ts';
import { clientSignal, progressReply, streamReply, TAR } from '../../http/stream-reply.ts';
import type { Recovery } from '../../recovery.ts';

const UNLOCK_KEY_HEADER = 'x-swarm-unlock-key';

/** Not Docker's: a backup of a manager, a manager out of one, and a new cluster from a lost one's backups. */
export const swarmBackupRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/swarm/backup', async (request, reply) => {
    const local = new Query(request).flag('local');
    await streamReply(reply, TAR, await requireManager(node).backup({ local }));
  });

  app.post('/swarm/recover', async (request) => {
    if (node.state().localNodeState !== 'inactive') throw alreadyInSwarm();
    const query = new Query(request);
    const id = await node.recover({
      listenAddr: query.string('listenAddr'),
      advertiseAddr: query.string('advertiseAddr'),
      dataPathAddr: query.string('dataPathAddr'),
      unlockKey: unlockKeyOf(request),
      archive: request.raw,
    });
    return JSON.stringify(id);
  });

  app.post('/swarm/recovery/plan', async (_request, reply) =>
    (await recoveryFor(components, reply)).plan(),
  );

  app.post('/swarm/recovery', async (_request, reply) => {
    const recovery = await recoveryFor(components, reply);
    await progressReply(reply, async (emit) => emit({ NodeID: await recovery.run(emit) }));
  });

  app.get('/swarm/recovery', async () => {
    const tx = await requireManager(node).read((committed) => committed);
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

/** In a header, since addresses of requests are logged. */
function unlockKeyOf({ headers }: FastifyRequest): string {
  const value = headers[UNLOCK_KEY_HEADER];
  return typeof value === 'string' ? value : '';
}
