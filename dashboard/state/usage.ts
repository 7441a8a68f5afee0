// Recent CPU and memory usage, accumulated from the stream's samples.
import type { TaskRow, UsageMessage, UsageSample } from '../../common/api/dashboard.ts';
import type { Point } from './chart-path.ts';

export const HISTORY_MS = 10 * 60_000;

/** The sum of some samples over time. */
export class Series {
  cpu: readonly Point[] = [];
  memory: readonly Point[] = [];

  /** Replaces the points of the same round, since its nodes report one by one. */
  record(atMs: number, samples: readonly UsageSample[]): void {
    const cpus = samples.flatMap(({ cpu }) => cpu ?? []);
    this.cpu = withSum(this.cpu, atMs, cpus);
    this.memory = withSum(
      this.memory,
      atMs,
      samples.map(({ memoryBytes }) => memoryBytes),
    );
  }
}

export class UsageHistory {
  readonly total = new Series();
  /** Of the watched service. */
  service = new Series();
  #serviceId: string | undefined;
  readonly #latest = new Map<string, UsageMessage>();
  readonly #nodes = new Map<string, Series>();

  watchService(id: string | undefined): void {
    if (id !== this.#serviceId) this.service = new Series();
    this.#serviceId = id;
  }

  latest(nodeId: string): UsageMessage | undefined {
    return this.#latest.get(nodeId);
  }

  /** Summed over the nodes' latest samples; undefined if none has the service. */
  memoryOf(serviceId: string): number | undefined {
    const parts = [...this.#latest.values()].flatMap(({ memory }) => memory?.[serviceId] ?? []);
    return parts.length > 0 ? parts.reduce((sum, bytes) => sum + bytes) : undefined;
  }

  ofNode(id: string): Series {
    return this.#nodes.get(id) ?? new Series();
  }

  add(message: UsageMessage, taskOf: (id: string) => TaskRow | undefined): void {
    const { nodeId, at, node } = message;
    // The first sample after a pause has no rate; counting it as zero would make the total dip.
    const cpu = node?.cpu ?? this.#latest.get(nodeId)?.node?.cpu;
    this.#latest.set(nodeId, { ...message, node: node && { ...node, cpu } });
    const series = this.ofNode(nodeId);
    this.#nodes.set(nodeId, series);
    series.record(at, node ? [node] : []);

    const latest = [...this.#latest.values()];
    // While a service is watched, only the nodes that run its tasks are sampled.
    if (this.#serviceId === undefined) {
      this.total.record(
        at,
        latest.flatMap((one) => one.node ?? []),
      );
      return;
    }
    // A node's latest sample may be of a task that has ended, or of the previously watched service.
    const tasks = latest
      .flatMap((one) => Object.entries(one.tasks))
      .filter(
        ([id]) => taskOf(id)?.serviceId === this.#serviceId && taskOf(id)?.state === 'running',
      );
    this.service.record(
      at,
      tasks.map(([, sample]) => sample),
    );
  }

  removeNode(id: string): void {
    this.#latest.delete(id);
    this.#nodes.delete(id);
  }
}

function withSum(
  points: readonly Point[],
  at: number,
  values: readonly number[],
): readonly Point[] {
  if (values.length === 0) return points;
  // A slow node's sample counts towards the current round.
  const atMs = Math.max(at, points.at(-1)?.atMs ?? at);
  const kept = points.filter((point) => point.atMs < atMs && point.atMs >= atMs - HISTORY_MS);
  return [...kept, { atMs, value: values.reduce((sum, value) => sum + value) }];
}
