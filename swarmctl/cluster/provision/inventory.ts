import {
  destinationUrl,
  parseDestination,
  type SshDestination,
} from '../../client/ssh/destination.ts';
import { listContexts, type StoredContext, writeContext } from '../../contexts/store.ts';
import type { Caller } from '../../output/context.ts';

/** SSH destinations by node ID. They depend on the user's ssh configuration, so contexts hold them. */
export type Inventory = ReadonlyMap<string, SshDestination>;

export async function contextsOf(caller: Caller, clusterId: string): Promise<StoredContext[]> {
  const contexts = await listContexts(caller);
  return contexts.filter(({ Metadata }) => Metadata?.['SwarmClusterID'] === clusterId);
}

/** Merges all contexts of the cluster. It may include nodes that have been removed. */
export async function readInventory(caller: Caller, clusterId: string): Promise<Inventory> {
  const entries = (await contextsOf(caller, clusterId)).flatMap(storedNodes);
  return new Map(entries.map(([id, url]) => [id, parseDestination(String(url))]));
}

/** Adds `nodes` to every context of the cluster, and to `extra`, which becomes one. */
export async function rememberNodes(
  caller: Caller,
  clusterId: string,
  nodes: Inventory,
  extra?: StoredContext,
): Promise<void> {
  const stored = await contextsOf(caller, clusterId);
  const unchanged = new Set(stored.map((context) => JSON.stringify(context)));
  const contexts = extra ? [extra, ...stored.filter(({ Name }) => Name !== extra.Name)] : stored;
  const added = [...nodes].map(([id, destination]) => [id, destinationUrl(destination)]);
  for (const context of contexts) {
    const SwarmNodes = Object.fromEntries([...storedNodes(context), ...added]);
    const Metadata = { ...context.Metadata, SwarmClusterID: clusterId, SwarmNodes };
    const updated = { ...context, Metadata };
    if (!unchanged.has(JSON.stringify(updated))) await writeContext(caller.env, updated);
  }
}

/** Removes nodes from every context of the cluster. */
export async function forgetNodes(
  caller: Caller,
  clusterId: string,
  ids: readonly string[],
): Promise<void> {
  for (const context of await contextsOf(caller, clusterId)) {
    const kept = storedNodes(context).filter(([id]) => !ids.includes(id));
    if (kept.length === storedNodes(context).length) continue;
    const Metadata = { ...context.Metadata, SwarmNodes: Object.fromEntries(kept) };
    await writeContext(caller.env, { ...context, Metadata });
  }
}

function storedNodes({ Metadata }: StoredContext): [string, unknown][] {
  return Object.entries(Metadata?.['SwarmNodes'] ?? {});
}
