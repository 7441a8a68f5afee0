import type { UsageMessage, UsageSample, Watch } from '../../../common/api/dashboard.ts';
import { type NodeUsage, ratesOf, type Usage } from '../../../common/api/health/usage.ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { isRunning, type ManagerApi, type ReadTx } from '../../../manager/index.ts';
import type { NodeApiClient } from '../../node-rpc/client.ts';
import { requireUp } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, clusterNodes, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import { USAGE_PATH } from '../../node-rpc/protocol.ts';
import { responseText, responseTo } from '../../node-rpc/response.ts';

/** Also the timeout of a sample, so that a node never has two requests in flight. */
const INTERVAL_MS = 2_000;

export type ReadUsage = (nodeId: string, signal: AbortSignal) => Promise<NodeUsage>;

export interface UsageComponents {
  readonly clock: Clock;
  readonly manager: Pick<ManagerApi, 'readLocal'>;
  readonly readUsage: ReadUsage;
  /** What the open pages show. */
  readonly watches: () => readonly Watch[];
}

export interface NodeReading {
  readonly nodeId: string;
  readonly at: number;
  readonly usage?: NodeUsage;
  /** The reading of the round before. */
  readonly previous?: NodeUsage | undefined;
  readonly error?: string;
}

/** Samples the watched nodes in rounds, and publishes each reading as it arrives. */
export async function sampleUsage(
  { clock, manager, readUsage, watches }: UsageComponents,
  publish: (reading: NodeReading) => void,
  signal: AbortSignal,
): Promise<never> {
  const read = async (node: ClusterNode) => {
    requireUp(node);
    const late = () => new NodeUnreachableError(node);
    return within(clock, { ms: INTERVAL_MS, late }, (timeout) => readUsage(node.id, timeout));
  };
  let before = new Map<string, NodeUsage>();
  for (;;) {
    const at = clock.now();
    const round = new Map<string, NodeUsage>();
    for (const node of manager.readLocal((tx) => watchedNodes(tx, watches()))) {
      const { id: nodeId, name } = node;
      const previous = before.get(nodeId);
      read(node).then(
        (usage) => {
          round.set(nodeId, usage);
          publish({ nodeId, at, usage, previous });
        },
        (error) => publish({ nodeId, at, error: errorMessage(error).replaceAll(nodeId, name) }),
      );
    }
    before = round;
    await sleep(clock, INTERVAL_MS, signal);
  }
}

function watchedNodes(tx: ReadTx, watches: readonly Watch[]): ClusterNode[] {
  if (watches.some(({ nodes }) => nodes)) return clusterNodes(tx);
  const tasks = watches.flatMap(({ serviceId }) =>
    serviceId ? tx.find('task', { serviceId }) : [],
  );
  const running = tasks.filter(isRunning);
  const ids = new Set(running.map(({ nodeId }) => nodeId));
  return clusterNodes(tx).filter(({ id }) => ids.has(id));
}

export function usageMessage(
  { nodeId, at, usage, previous, error = '' }: NodeReading,
  { serviceId, memory }: Watch,
): UsageMessage {
  if (!usage) return { type: 'usage', nodeId, at, error, tasks: {} };
  const before = new Map(previous?.containers.map((container) => [container.id, container]));
  const tasks: Record<string, UsageSample> = {};
  for (const container of usage.containers) {
    const { id, task } = container;
    if (!task || task.serviceId !== serviceId) continue;
    tasks[task.id] = sum(sampleOf(container, before.get(id)), tasks[task.id]);
  }
  const { diskUsedBytes, diskSizeBytes } = usage;
  const node = { ...sampleOf(usage, previous), diskUsedBytes, diskSizeBytes };
  return { type: 'usage', nodeId, at, node, tasks, ...(memory && { memory: byService(usage) }) };
}

function byService({ containers }: NodeUsage): Record<string, number> {
  const bytes: Record<string, number> = {};
  for (const { task, memoryBytes } of containers)
    if (task) bytes[task.serviceId] = (bytes[task.serviceId] ?? 0) + memoryBytes;
  return bytes;
}

/** A task's usage includes its sidecars'. */
function sum(a: UsageSample, b: UsageSample = { memoryBytes: 0 }): UsageSample {
  const cpu = a.cpu === undefined ? b.cpu : a.cpu + (b.cpu ?? 0);
  return { cpu, memoryBytes: a.memoryBytes + b.memoryBytes };
}

function sampleOf(usage: Usage, previous: Usage | undefined): UsageSample {
  return { cpu: ratesOf(usage, previous)?.cpu, memoryBytes: usage.memoryBytes };
}

export function usageReader(engines: Pick<NodeApiClient, 'request'>): ReadUsage {
  return async (nodeId, signal) => {
    const request = engines.request(nodeId, { method: 'GET', path: USAGE_PATH });
    const response = await responseTo(request.end(), signal);
    const body: unknown = JSON.parse(await responseText(response));
    if (response.statusCode === 200) return body as NodeUsage;
    throw new Error(`node ${nodeId}: ${(body as { message?: string }).message}`);
  };
}
