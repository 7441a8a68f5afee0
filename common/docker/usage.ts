/** Counters since the start of whom they are of, and the memory that is used now. Two of them make rates. */
export interface Usage {
  /** By a clock that never goes back while the machine runs, and knows nothing of restarts of the daemon. */
  readonly atSeconds: number;
  readonly cpuSeconds: number;
  /** Without the file cache that the kernel can drop at any time. */
  readonly memoryBytes: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
  /** From and to disks. */
  readonly readBytes: number;
  readonly writtenBytes: number;
}

export interface ContainerUsage extends Usage {
  readonly id: string;
  readonly name: string;
  /** 0 is none. */
  readonly memoryLimitBytes: number;
  readonly processes: number;
  /** Whose container it is; undefined for one that somebody started by hand. */
  readonly task?: TaskOfContainer | undefined;
}

export interface TaskOfContainer {
  readonly id: string;
  /** '' for a service that each node has a task of. */
  readonly slot: string;
  readonly serviceId: string;
  readonly service: string;
}

/** One reading of a node and all containers that run on it. */
export interface NodeUsage extends Usage {
  readonly cpus: number;
  readonly memorySizeBytes: number;
  /** Of the file system that has the state folder. */
  readonly diskUsedBytes: number;
  readonly diskSizeBytes: number;
  readonly containers: readonly ContainerUsage[];
}
