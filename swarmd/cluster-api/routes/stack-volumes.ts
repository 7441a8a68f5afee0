import type { FastifyInstance } from 'fastify';
import type { StackVolume, VolumeOutcome } from '../../../common/api/stacks/commands.ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { TimeSlices } from '../../../common/async/time-slices.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { STACK_COMMAND_LIMITS as LIMITS } from '../../../common/limits/stack-commands.ts';
import {
  type OwnedVolume,
  removableVolume,
  standbyNodeIds,
  volumesOfStack,
} from '../../../manager/index.ts';
import { annotate } from '../../api/audit/annotations.ts';
import { controlFor } from '../../api/control.ts';
import type { ByName } from '../../api/http/params.ts';
import { Query } from '../../api/http/query.ts';
import { type ClusterRouteComponents, contentOf } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { failureReason } from '../../node-rpc/response.ts';

interface ListedContainer {
  readonly Labels?: Readonly<Record<string, string>>;
  readonly Mounts?: readonly { readonly Name?: string }[];
}

/** For agents to remove the stack's containers, and for the leader to discard standby copies. */
const SETTLE_MS = 30_000;
const POLL_MS = 200;
const PROBE_TIMEOUT_MS = 10_000;

/** The volumes of `stack down --volumes`. */
export function stackVolumeRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  const { clock } = components;

  app.get<ByName>('/stacks/:name/volumes', async (request): Promise<StackVolume[]> => {
    const call = new ClusterCall(components, request);
    const steps = await call.manager.read((tx) => volumesOfStack(tx, request.params.name));
    const volumes = await new TimeSlices(components, 'api: stacks').run(steps);
    const used = await usedByContainers(call, volumes);
    const names = (ids: readonly string[]) =>
      nodesOf(call, ids)
        .map(({ name }) => name)
        .sort();
    return volumes.map((volume) => ({
      Name: volume.name,
      Nodes: names(nodeIdsOf(volume)),
      StandbyNodes: names(volume.standbyNodeIds),
      Kept: volume.isExternal ? 'it is external' : (volume.refusal ?? used.get(volume.name)),
    }));
  });

  app.delete<ByName>('/stacks/:name/volumes', async (request): Promise<VolumeOutcome[]> => {
    const call = new ClusterCall(components, request);
    const { name } = request.params;
    const names = [...new Set(new Query(request).strings('name'))];
    checkLimit(LIMITS.volumes, 'name', names.length);
    annotate(request, { Detail: names.join(', ') });
    const volumes = await call.manager.read((tx) =>
      names.flatMap((one) => removableVolume(tx, name, one) ?? []),
    );
    const remove = async (volume: OwnedVolume): Promise<VolumeOutcome[]> => {
      const copies = await Promise.all(
        nodesOf(call, nodeIdsOf(volume)).map((node) => removeCopy(call, clock, node, volume.name)),
      );
      const outcomes = copies.map(({ outcome }) => outcome);
      // Data that a node refuses to delete is in use, and keeps its standby copy and policies.
      if (copies.some(({ isRefused }) => isRefused)) return outcomes;
      await controlFor(call.manager, request).releaseStackVolume({ name, volume: volume.name });
      return [...outcomes, ...(await remainingStandbys(call, clock, volume.name))];
    };
    return (await Promise.all(volumes.map(remove))).flat();
  });
}

/** By volume, a reason to keep it. The store does not know the mounts of standalone containers. */
async function usedByContainers(
  call: ClusterCall,
  volumes: readonly OwnedVolume[],
): Promise<Map<string, string>> {
  const request = { path: '/containers/json?all=1', timeoutMs: PROBE_TIMEOUT_MS };
  const { answers } = await call.askAll(request, nodesOf(call, volumes.flatMap(nodeIdsOf)));
  const used = new Map<string, string>();
  for (const answer of answers) {
    for (const { Labels, Mounts } of contentOf<ListedContainer[]>(answer)) {
      if (Labels?.['com.docker.swarm.task.id']) continue;
      for (const { Name = '' } of Mounts ?? [])
        used.set(Name, `a container on ${answer.node.name} uses it`);
    }
  }
  return used;
}

async function removeCopy(
  call: ClusterCall,
  clock: Clock,
  node: ClusterNode,
  Name: string,
): Promise<{ readonly outcome: VolumeOutcome; readonly isRefused?: boolean }> {
  const outcome = { Name, Node: node.name };
  const path = `/volumes/${encodeURIComponent(Name)}`;
  try {
    // Deleting many files has no timeout, so a silent node must be noticed first.
    await call.ask(node, { path }, PROBE_TIMEOUT_MS);
    for (const until = clock.monotonic() + SETTLE_MS; ; await sleep(clock, POLL_MS)) {
      const { status, json } = await call.ask(node, { method: 'DELETE', path, isSlow: true });
      if (status < 300 || status === 404) return { outcome };
      if (status === 409 && clock.monotonic() < until) continue;
      const { message = 'the request failed' } = (json ?? {}) as { message?: string };
      return { outcome: { ...outcome, Error: message }, isRefused: true };
    }
  } catch (error) {
    const remedy = `No task will mount this copy. When the node is back, run "swarmctl --cluster volume rm ${node.name}/${Name}".`;
    return { outcome: { ...outcome, Error: `${failureReason(error)}. ${remedy}` } };
  }
}

async function remainingStandbys(
  call: ClusterCall,
  clock: Clock,
  Name: string,
): Promise<VolumeOutcome[]> {
  const remaining = () =>
    nodesOf(
      call,
      call.manager.readLocal((tx) => standbyNodeIds(tx, Name)),
    );
  const until = clock.monotonic() + SETTLE_MS;
  while (remaining().some(({ isUp }) => isUp) && clock.monotonic() < until)
    await sleep(clock, POLL_MS);
  const reason = 'the managers will delete this standby copy when the node responds';
  return remaining().map(({ name }) => ({ Name, Node: name, Error: reason }));
}

function nodeIdsOf({ copies }: OwnedVolume): string[] {
  return copies.map(({ nodeId }) => nodeId);
}

function nodesOf({ nodes }: ClusterCall, ids: readonly string[]): ClusterNode[] {
  const wanted = new Set(ids);
  return nodes.filter(({ id }) => wanted.has(id));
}
