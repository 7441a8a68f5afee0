import { execFileSync } from 'node:child_process';
import { closeSync, readdirSync, readFileSync, readSync } from 'node:fs';
import koffi from 'koffi';

/** A `type` and `config` of perf_event_open(2). */
type PerfEvent = readonly [type: number, config: number];

const PERF_EVENT_OPEN = process.arch === 'arm64' ? 241 : 298;
const PERF_FLAG_FD_CLOEXEC = 8;
const ATTR_BYTES = 128;
const INHERIT = 2n;
const INSTRUCTIONS: PerfEvent = [0, 1];
const TRACEPOINT = 2;
const TRACEPOINTS = {
  'system calls': ['raw_syscalls/sys_enter'],
  'disk flushes': ['syscalls/sys_enter_fsync', 'syscalls/sys_enter_fdatasync'],
  'programs started': ['sched/sched_process_exec'],
};
const syscall = koffi.load(null).func('long syscall(long, void *, long, long, long, long)');

let events: [name: string, event: PerfEvent][] | undefined;

/** Counts the kernel's events of a process from now on, with the threads and children that it starts. */
export class KernelCounters {
  readonly #files: [name: string, fd: number][] = [];

  /** Leaves out the events that this machine cannot count: most VMs have no instruction counter. */
  constructor(pid: number) {
    events ??= [['instructions', INSTRUCTIONS], ...tracepoints()];
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      for (const [name, event] of events) {
        const fd = open(event, Number(thread));
        if (fd >= 0) this.#files.push([name, fd]);
      }
    }
  }

  read(): Record<string, number> {
    const counts: Record<string, number> = {};
    const value = new BigUint64Array(1);
    for (const [name, fd] of this.#files) {
      readSync(fd, value, 0, value.byteLength, null);
      counts[name] = (counts[name] ?? 0) + Number(value[0]);
    }
    return counts;
  }

  close(): void {
    for (const [, fd] of this.#files.splice(0)) closeSync(fd);
  }
}

/** How often the threads of a process have slept. Preemption by other programs does not count. */
export function wakeUps(pid: number): number {
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8');
    return sum + Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]);
  }, 0);
}

function open([type, config]: PerfEvent, thread: number): number {
  const attr = Buffer.alloc(ATTR_BYTES);
  attr.writeUInt32LE(type, 0);
  attr.writeUInt32LE(ATTR_BYTES, 4);
  attr.writeBigUInt64LE(BigInt(config), 8);
  attr.writeBigUInt64LE(INHERIT, 40);
  return Number(syscall(PERF_EVENT_OPEN, attr, thread, -1, -1, PERF_FLAG_FD_CLOEXEC));
}

/** Mounts tracefs in a namespace of its own, so that the machine's mounts stay as they are. */
function tracepoints(): [string, PerfEvent][] {
  const script = 'mount -t tracefs none /mnt && cat "/mnt/events/$0/id" || true';
  return Object.entries(TRACEPOINTS).flatMap(([name, paths]) =>
    paths.flatMap((path): [string, PerfEvent][] => {
      const id = Number.parseInt(
        `${execFileSync('unshare', ['-m', 'sh', '-c', script, path])}`,
        10,
      );
      return id > 0 ? [[name, [TRACEPOINT, id]]] : [];
    }),
  );
}
