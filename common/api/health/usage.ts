/**
 * Cumulative counters since the container or node started, and current memory usage. Rates are
 * computed from two samples.
 */
export interface Usage {
  /** Monotonic time since boot; unaffected by daemon restarts. */
  readonly atSeconds: number;
  readonly cpuSeconds: number;
  /** Excludes the page cache that the kernel can reclaim at any time. */
  readonly memoryBytes: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
  /** Disk I/O. */
  readonly readBytes: number;
  readonly writtenBytes: number;
}

export interface ContainerUsage extends Usage {
  readonly id: string;
  readonly name: string;
  /** 0 means no limit. */
  readonly memoryLimitBytes: number;
  readonly processes: number;
  /** The task that owns the container; undefined for a standalone container. */
  readonly task?: TaskOfContainer | undefined;
}

export interface TaskOfContainer {
  readonly id: string;
  /** '' for a global service. */
  readonly slot: string;
  readonly serviceId: string;
  readonly service: string;
}

/** One sample of a node and all its running containers. */
export interface NodeUsage extends Usage {
  readonly cpus: number;
  readonly memorySizeBytes: number;
  /** Of the file system that holds the state directory. */
  readonly diskUsedBytes: number;
  readonly diskSizeBytes: number;
  readonly containers: readonly ContainerUsage[];
}

/** Between two samples: busy CPUs, and bytes per second. */
export interface Rates {
  readonly cpu: number;
  readonly received: number;
  readonly sent: number;
  readonly read: number;
  readonly written: number;
}

/** Undefined if the counters or the clock were reset in between. */
export function ratesOf(now: Usage, before: Usage | undefined): Rates | undefined {
  const seconds = before ? now.atSeconds - before.atSeconds : 0;
  if (!before || seconds <= 0 || now.cpuSeconds < before.cpuSeconds) return undefined;
  const rate = (key: keyof Usage) => Math.max(0, now[key] - before[key]) / seconds;
  return {
    cpu: rate('cpuSeconds'),
    received: rate('receivedBytes'),
    sent: rate('sentBytes'),
    read: rate('readBytes'),
    written: rate('writtenBytes'),
  };
}

/** What GET /cluster/usage says of a node. */
export interface NodeReading {
  readonly id: string;
  readonly name: string;
  readonly usage?: NodeUsage;
  /** Why there is no usage. */
  readonly error?: string;
}
