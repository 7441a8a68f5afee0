import type { FastifyRequest } from 'fastify';
import type { RemovalPreview } from '../../../../common/api/cluster/maintenance.ts';
import { conflict, invalid, SwarmError } from '../../../../common/base/errors.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { admitDataPath, dataPathStatus, lastCopyWarnings } from '../../../../manager/index.ts';
import {
  NodeSpec_Availability as Availability,
  type ClusterSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import {
  clusterSpecFromApi,
  defaultClusterSpec,
  swarmToApi,
} from '../../convert/cluster/cluster.ts';
import { availabilities } from '../../convert/cluster/node.ts';
import { alreadyInSwarm, noSwarm, requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { readJson } from '../../http/json-body.ts';
import { Query } from '../../http/query.ts';
import { warnOfIgnoredFields } from '../../ignored-fields.ts';
import { clusterOf } from '../../lookup.ts';
import type { InitRequest, JoinRequest, SwarmNodeApi } from '../../node-api.ts';
import { localCopyWarnings } from '../data/local-copies.ts';
import { checkInit } from './check-init.ts';
import { awaitDemotion } from './demotion.ts';
import { forceNewCluster } from './force-new-cluster.ts';
import { leaveHint, leaveWarning } from './leave-warning.ts';

/** The swarm as a whole: making, joining, leaving, unlocking and configuring it. */
export const swarmRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.post('/swarm/init', async (request, reply) => {
    const json = await readJson(request);
    warnOfIgnoredFields(reply, 'POST /swarm/init', json);
    const init = initFromApi(json);
    const isMember = node.state().localNodeState !== 'inactive';
    if (isMember && !init.forceNewCluster) throw alreadyInSwarm();
    if (!isMember) checkInit(init);
    const availability = givenAvailability(request, json);
    const nodeId = await (isMember
      ? forceNewCluster(components, request, { init, json, availability })
      : node.init(init));
    // The body is a JSON string, which fastify would send without its quotes.
    return JSON.stringify(nodeId);
  });

  app.post('/swarm/join', async (request, reply) => {
    const join = joinFromApi(request, await readJson(request));
    if (node.state().localNodeState !== 'inactive') {
      if (await node.repoint(join)) return reply.send();
      throw alreadyInSwarm();
    }
    if (join.remoteAddrs.length === 0) {
      throw invalid('at least 1 RemoteAddr is required to join');
    }
    await node.join(join);
    return reply.send();
  });

  app.get('/swarm/leave', async (request): Promise<RemovalPreview> => {
    const { localNodeState, nodeId } = node.state();
    if (localNodeState === 'inactive') throw noSwarm();
    // A local read, since a manager may be leaving a swarm that has no leader.
    const recorded = node.manager?.readLocal((tx) => lastCopyWarnings(tx, nodeId));
    const Warnings = recorded ?? (await localCopyWarnings(components));
    if (!new Query(request).flag('images')) return { Warnings };
    return { Warnings, LocalOnlyImages: await localOnlyImageIds(node) };
  });

  app.post('/swarm/leave', async (request, reply) => {
    await leave(components, new Query(request).flag('force'));
    return reply.send();
  });

  app.post('/swarm/unlock', async (request, reply) => {
    const key = unwrapped((await readJson(request)).string('UnlockKey'));
    await unlock(node, key);
    return reply.send();
  });

  app.get('/swarm', async () =>
    requireManager(node).read((tx) => swarmToApi(clusterOf(tx), dataPathStatus(tx, clusterOf(tx)))),
  );

  app.get('/swarm/unlockkey', async () => ({ UnlockKey: await requireManager(node).unlockKey() }));

  app.post('/swarm/update', async (request, reply) => {
    const manager = requireManager(node);
    const query = new Query(request);
    const version = query.version('swarm');
    const json = await readJson(request);
    warnOfIgnoredFields(reply, 'POST /swarm/update', json);
    const spec = clusterSpecFromApi(json, { isUpdate: true });
    if (spec.annotations?.name !== 'default') {
      throw invalid('swarm spec must be named "default"');
    }
    // Here too, since a leader of an earlier release would drop the field.
    manager.readLocal((tx) => admitDataPath(tx, clusterOf(tx).spec?.dataPath, spec.dataPath));
    const rotation = {
      workerJoinToken: query.flag('rotateWorkerToken'),
      managerJoinToken: query.flag('rotateManagerToken'),
      managerUnlockKey: query.flag('rotateManagerUnlockKey'),
    };
    await fromManager(
      controlFor(manager, request).updateCluster({
        clusterId: '',
        version: { index: version },
        spec,
        rotation,
      }),
    );
    return reply.send();
  });
};

async function leave({ node, clock }: ApiComponents, force: boolean): Promise<void> {
  const { localNodeState, nodeId, role } = node.state();
  if (localNodeState === 'inactive') throw noSwarm();
  if (!force && localNodeState === 'locked') {
    throw new SwarmError(
      'SWM_LOCKED',
      'Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.',
    );
  }
  if (!force && role === 'manager' && localNodeState !== 'error') await awaitDemotion(node, clock);
  if (!force && node.state().role === 'manager') {
    const members = node.manager?.members();
    const hint = leaveHint(nodeId, members);
    throw new SwarmError('SWM_UNAVAILABLE', leaveWarning(members), { hint });
  }
  await node.leave(force);
}

async function localOnlyImageIds({ engine: { images } }: SwarmNodeApi): Promise<string[]> {
  const ids: string[] = [];
  for (const { id, isPulled } of await images.list()) {
    // A pull from another node leaves a label. The image may have been removed meanwhile.
    if (!isPulled || (await images.localOnlyBytes(id).catch(() => 0)) > 0) ids.push(id);
  }
  return ids;
}

async function unlock(node: SwarmNodeApi, key: string): Promise<void> {
  const { localNodeState } = node.state();
  if (localNodeState === 'inactive') throw noSwarm();
  if (localNodeState !== 'locked') throw conflict('swarm is not locked');
  await node.unlock(key);
}

function initFromApi(json: JsonReader): InitRequest {
  const spec = json.object('Spec');
  const merged: ClusterSpec = spec ? clusterSpecFromApi(spec) : defaultClusterSpec;
  const autoLock = merged.encryptionConfig?.autoLockManagers || json.boolean('AutoLockManagers');
  return {
    listenAddr: json.string('ListenAddr').trim(),
    advertiseAddr: json.string('AdvertiseAddr').trim(),
    dataPathAddr: json.string('DataPathAddr').trim(),
    dataPathPort: json.count('DataPathPort'),
    forceNewCluster: json.boolean('ForceNewCluster'),
    spec: { ...merged, encryptionConfig: { autoLockManagers: autoLock } },
    availability: availabilities.fromField(json, 'Availability', Availability.ACTIVE),
    defaultAddrPool: json.strings('DefaultAddrPool'),
    subnetSize: json.count('SubnetSize'),
  };
}

function joinFromApi(request: FastifyRequest, json: JsonReader): JoinRequest {
  return {
    listenAddr: json.string('ListenAddr').trim(),
    advertiseAddr: json.string('AdvertiseAddr').trim(),
    dataPathAddr: json.string('DataPathAddr').trim(),
    remoteAddrs: json.strings('RemoteAddrs').map((address) => address.trim()),
    joinToken: unwrapped(json.string('JoinToken')),
    availability: givenAvailability(request, json),
  };
}

/** swarmctl before 0.4.0, which has no User-Agent, sends `active` also when the user said nothing. */
function givenAvailability(
  { headers }: FastifyRequest,
  json: JsonReader,
): Availability | undefined {
  const availability = availabilities.fromField(json, 'Availability', Availability.ACTIVE);
  const isDefault = availability === Availability.ACTIVE && headers['user-agent'] === undefined;
  return isDefault || json.string('Availability') === '' ? undefined : availability;
}

/** Pasting adds spaces, line breaks and zero-width characters, none of which a token or key contains. */
function unwrapped(pasted: string): string {
  return pasted.replace(/[\s\p{Cf}]/gu, '');
}
