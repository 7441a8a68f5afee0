import { Counter, Gauge, Histogram, type Registry } from 'prom-client';

const DELAY_BUCKETS = [0.01, 0.02, 0.03, 0.04, 0.05, 0.075, 0.1, 0.25, 0.5, 1, 2.5];
const GC_BUCKETS = [0.001, 0.0025, 0.005, 0.01, 0.02, 0.03, 0.05, 0.1, 0.25, 0.5];
const PROPOSAL_BUCKETS = [
  ...[0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.15],
  ...[0.25, 0.5, 1, 2.5, 5],
];

/** Of the container that a number is of; what belongs to a task is empty for those without. */
const CONTAINER_LABELS = ['container', 'service', 'slot', 'task'] as const;

/** Every metric of the daemon; docs/reference/metrics.md explains each. */
export function createInstruments(registry: Registry) {
  const registers = [registry];
  const gauge = <T extends string>(name: string, help: string, ...labelNames: T[]) =>
    new Gauge({ name, help, labelNames, registers });
  const counter = <T extends string>(name: string, help: string, ...labelNames: T[]) =>
    new Counter({ name, help, labelNames, registers });
  return {
    /** As in `NodeUsage`, under the same names. */
    node: {
      cpuSeconds: counter('swarm_node_cpu_seconds_total', 'CPU time used on the node, in seconds.'),
      cpus: gauge('swarm_node_cpus', 'Processors.'),
      memoryBytes: gauge(
        'swarm_node_memory_used_bytes',
        'Memory in use on the node (total minus available), in bytes.',
      ),
      memorySizeBytes: gauge('swarm_node_memory_size_bytes', 'Memory.'),
      diskUsedBytes: gauge(
        'swarm_node_disk_used_bytes',
        'Space used on the file system of the state directory, in bytes.',
      ),
      diskSizeBytes: gauge(
        'swarm_node_disk_size_bytes',
        'Size of the file system of the state directory, in bytes.',
      ),
      receivedBytes: counter(
        'swarm_node_network_receive_bytes_total',
        'Network bytes received by the node.',
      ),
      sentBytes: counter(
        'swarm_node_network_transmit_bytes_total',
        'Network bytes transmitted by the node.',
      ),
      readBytes: counter('swarm_node_disk_read_bytes_total', 'Bytes read from disk by the node.'),
      writtenBytes: counter(
        'swarm_node_disk_written_bytes_total',
        'Bytes written to disk by the node.',
      ),
    },
    /** As in `ContainerUsage`, under the same names. */
    container: {
      cpuSeconds: counter(
        'swarm_container_cpu_seconds_total',
        'CPU time used by a container, in seconds.',
        ...CONTAINER_LABELS,
      ),
      memoryBytes: gauge(
        'swarm_container_memory_used_bytes',
        'Memory used by a container, excluding reclaimable page cache, in bytes.',
        ...CONTAINER_LABELS,
      ),
      memoryLimitBytes: gauge(
        'swarm_container_memory_limit_bytes',
        'Memory limit of a container in bytes, or 0 if unlimited.',
        ...CONTAINER_LABELS,
      ),
      receivedBytes: counter(
        'swarm_container_network_receive_bytes_total',
        'Network bytes received by a container.',
        ...CONTAINER_LABELS,
      ),
      sentBytes: counter(
        'swarm_container_network_transmit_bytes_total',
        'Network bytes transmitted by a container.',
        ...CONTAINER_LABELS,
      ),
      readBytes: counter(
        'swarm_container_disk_read_bytes_total',
        'Bytes read from disk by a container.',
        ...CONTAINER_LABELS,
      ),
      writtenBytes: counter(
        'swarm_container_disk_written_bytes_total',
        'Bytes written to disk by a container.',
        ...CONTAINER_LABELS,
      ),
      processes: gauge(
        'swarm_container_processes',
        'Number of processes and threads in a container.',
        ...CONTAINER_LABELS,
      ),
    },
    certificateExpiry: gauge(
      'swarm_node_certificate_expiry_timestamp_seconds',
      "Expiry of this node's certificate, in Unix seconds.",
    ),
    eventLoop: {
      delay: new Histogram({
        name: 'swarm_event_loop_delay_seconds',
        help: 'Longest event loop delay in each sampling period (100 ms, or 1 s when idle), in seconds.',
        buckets: DELAY_BUCKETS,
        registers,
      }),
      stretches: counter(
        'swarm_event_loop_stretches_total',
        'Event loop stalls longer than 50 ms, by cause.',
        'cause',
      ),
      longest: gauge(
        'swarm_event_loop_delay_max_seconds',
        'Longest event loop delay since the last scrape, in seconds.',
      ),
      work: gauge(
        'swarm_event_loop_work_max_seconds',
        'Longest event loop delay since the last scrape, excluding CPU wait time and the longest GC pause, in seconds.',
      ),
      gcPause: new Histogram({
        name: 'swarm_gc_pause_seconds',
        help: 'Garbage collection pauses in seconds, by kind.',
        labelNames: ['kind'],
        buckets: GC_BUCKETS,
        registers,
      }),
      longestGcPause: gauge(
        'swarm_gc_pause_max_seconds',
        'Longest garbage collection pause since the last scrape, in seconds.',
      ),
    },
    /** As in `ManagerStats`, under the same names. */
    log: {
      term: gauge('swarm_raft_term', 'Current Raft term.'),
      commitIndex: gauge('swarm_raft_commit_index', 'Index of the last committed Raft entry.'),
      appliedIndex: gauge(
        'swarm_raft_applied_index',
        'Index of the last Raft entry applied to the store.',
      ),
      firstIndex: gauge(
        'swarm_raft_first_index',
        'Index of the first entry retained in the Raft log.',
      ),
      lastIndex: gauge('swarm_raft_last_index', 'Index of the last entry in the Raft log.'),
      snapshotIndex: gauge(
        'swarm_raft_snapshot_index',
        'Index of the last entry in the newest Raft snapshot.',
      ),
      logBytes: gauge('swarm_raft_log_bytes', 'Memory used by retained Raft entries, in bytes.'),
      pendingBytes: gauge(
        'swarm_raft_pending_bytes',
        'Size of proposals not yet applied, in bytes.',
      ),
    },
    raft: {
      isLeader: gauge('swarm_raft_is_leader', '1 if this manager is the Raft leader, otherwise 0.'),
      hasLeader: gauge(
        'swarm_raft_has_leader',
        '1 if this manager knows of a Raft leader, otherwise 0.',
      ),
      applyLag: gauge(
        'swarm_raft_apply_lag_entries',
        'Number of Raft entries committed but not yet applied.',
      ),
      members: gauge(
        'swarm_raft_members',
        'Number of managers, by Raft role and reachability.',
        'role',
        'reachable',
      ),
      proposal: new Histogram({
        name: 'swarm_raft_proposal_seconds',
        help: 'Latency from a proposal on this manager until it is committed and applied here, in seconds.',
        buckets: PROPOSAL_BUCKETS,
        registers,
      }),
    },
    store: {
      objects: gauge('swarm_store_objects', 'Number of objects in the store, by kind.', 'kind'),
      tasks: gauge('swarm_store_tasks', 'Number of tasks, by observed state.', 'state'),
    },
    imageGc: {
      removed: counter('swarm_image_gc_removed_total', 'Images removed by garbage collection.'),
      reclaimed: counter(
        'swarm_image_gc_reclaimed_bytes_total',
        'Unpacked size of the layers removed by image garbage collection.',
      ),
    },
    network: {
      repairs: counter(
        'swarm_network_repairs_total',
        'External changes to the network configuration that this node repaired, by kind.',
        'kind',
      ),
    },
    logs: {
      dropped: counter(
        'swarm_log_lines_dropped_total',
        'Container log lines that were not written or delivered, by log driver.',
        'driver',
      ),
    },
    process: {
      cpu: counter('process_cpu_seconds_total', 'CPU time used by the daemon, in seconds.'),
      start: gauge(
        'process_start_time_seconds',
        'Start time of the daemon, in seconds since the Unix epoch.',
      ),
      rss: gauge('process_resident_memory_bytes', 'Resident memory of the daemon, in bytes.'),
      heapUsed: gauge('nodejs_heap_size_used_bytes', 'JavaScript heap in use, in bytes.'),
      heapTotal: gauge(
        'nodejs_heap_size_total_bytes',
        'Total size of the JavaScript heap, in bytes.',
      ),
      external: gauge(
        'nodejs_external_memory_bytes',
        'Memory used by buffers outside the JavaScript heap, in bytes.',
      ),
    },
  };
}

export type Instruments = ReturnType<typeof createInstruments>;
