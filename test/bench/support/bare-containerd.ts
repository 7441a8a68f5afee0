import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '../../../common/async/clock.ts';
import { newHexId } from '../../../common/base/ids.ts';
import { systemRandom } from '../../../common/base/random.ts';
import { silentLogger } from '../../../common/log/logger.ts';
import { etcFiles } from '../../../worker/engine/network/etc-files.ts';
import { importRootfs } from '../../../worker/runtime/image/archive/import.ts';
import { chainIds } from '../../../worker/runtime/image/store/unpack.ts';
import { ProcessIo } from '../../../worker/runtime/io/process-io.ts';
import { bindMount } from '../../../worker/runtime/oci/mounts.ts';
import { RUNC, RUNC_SHIM } from '../../../worker/runtime/oci/runtimes.ts';
import { buildSpec } from '../../../worker/runtime/oci/spec.ts';
import type { OciSpec } from '../../../worker/runtime/oci/types.ts';
import { resolveUser } from '../../../worker/runtime/oci/user.ts';
import { Runtime } from '../../../worker/runtime/runtime.ts';
import { busyboxTar, once } from '../../unit/worker/engine/rootfs.ts';
import type { Reference } from './compare.ts';
import { machineCpuMs } from './processes.ts';
import type { Figure } from './report.ts';

const FIRST = 10;
const ALL = 40;
const SIGKILL = 9;

/**
 * The floor of the `tasks` bench: its containers on a private containerd, without a daemon. Each has
 * the daemon's OCI spec and seccomp filter, and an empty network namespace. `binary` is the OCI runtime.
 */
export async function bareContainerd(binary = RUNC): Promise<Reference> {
  const stateDir = await mkdtemp('/var/tmp/bare-containerd-');
  const runDir = await mkdtemp('/var/tmp/bare-containerd-run-');
  const components = { clock: systemClock, random: systemRandom, logger: silentLogger };
  const runtime = new Runtime(components, { stateDir, runDir });
  const down = async () => {
    await runtime.terminate();
    for (const dir of [stateDir, runDir]) await rm(dir, { recursive: true, force: true });
  };
  try {
    await runtime.start();
    for (const { source } of etcFiles(stateDir)) await writeFile(source, '');
    const image = await importRootfs(
      { ...runtime, now: systemClock.now },
      once(await busyboxTar()),
      {
        leaseId: runtime.newLeaseId(),
      },
    );
    const parent = chainIds(image.config.rootfs.diff_ids).at(-1) ?? '';
    const containers = new Containers(runtime, { stateDir, runDir, parent, binary });
    return { name: `containerd + ${binary}`, round: () => round(containers), down };
  } catch (error) {
    await down();
    throw error;
  }
}

async function round(containers: Containers): Promise<Figure[]> {
  const figure = (what: string, value: number): Figure => {
    return { what, unit: 'ms', samples: [value], better: 'lower' };
  };
  try {
    const before = machineCpuMs();
    return [
      figure(`0 to ${FIRST} tasks`, await containers.start(FIRST)),
      figure(`${FIRST} to ${ALL} tasks`, await containers.start(ALL - FIRST)),
      figure('machine CPU per task', (machineCpuMs() - before) / ALL),
    ];
  } finally {
    await containers.removeAll();
  }
}

interface ContainersInit {
  readonly stateDir: string;
  readonly runDir: string;
  /** The image's top snapshot. */
  readonly parent: string;
  readonly binary: string;
}

class Containers {
  readonly #runtime: Runtime;
  readonly #init: ContainersInit;
  readonly #ioById = new Map<string, ProcessIo>();

  constructor(runtime: Runtime, init: ContainersInit) {
    this.#runtime = runtime;
    this.#init = init;
  }

  /** Starts `count` containers in parallel; resolves with the milliseconds until all run. */
  async start(count: number): Promise<number> {
    const began = performance.now();
    const starts = Array.from({ length: count }, () => this.#start(newHexId(systemRandom)));
    await Promise.allSettled(starts);
    await Promise.all(starts);
    return performance.now() - began;
  }

  async removeAll(): Promise<void> {
    const { snapshots, tasks } = this.#runtime;
    const removals = [...this.#ioById].map(async ([id, io]) => {
      await tasks.kill(id, SIGKILL);
      await tasks.wait(id);
      await tasks.delete(id);
      await Promise.all([io.remove(), tasks.undefine(id), snapshots.remove(id)]);
    });
    this.#ioById.clear();
    await Promise.all(removals);
  }

  async #start(id: string): Promise<void> {
    const { snapshots, tasks } = this.#runtime;
    const { binary, parent, runDir } = this.#init;
    const io = new ProcessIo({ dir: join(runDir, 'io', id), stdin: false, terminal: false });
    this.#ioById.set(id, io);
    const rootfs = await snapshots.prepare(id, parent, { now: Date.now(), labels: {} });
    await io.create();
    io.open(() => {}, { fresh: true });
    await tasks.define(id, this.#spec(id), {}, { shim: RUNC_SHIM, binary });
    await tasks.create(id, { rootfs, fifos: io.paths, terminal: false });
    io.handOver();
    await tasks.start(id);
  }

  #spec(id: string): OciSpec {
    const { features } = this.#runtime;
    const spec = buildSpec({
      config: { Image: 'busybox', Cmd: ['sleep', '1d'] },
      hostConfig: {},
      hostname: id.slice(0, 12),
      user: resolveUser('', [], { passwd: '', group: '' }),
      mounts: etcFiles(this.#init.stateDir).map(({ source, destination }) =>
        bindMount(source, destination, { readOnly: false }),
      ),
      devices: [],
      netnsPath: '',
      pidnsPath: '',
      ipcnsPath: '',
      shmSource: '',
      blockIo: {},
      // Without a parent, so that no cgroup is left behind.
      cgroupsPath: `/bare-${id}`,
      features: {
        ...features,
        timeNamespaces: features.timeNamespaces && this.#init.binary === RUNC,
      },
    });
    const namespaces = [...spec.linux.namespaces, { type: 'network' } as const];
    return { ...spec, linux: { ...spec.linux, namespaces } };
  }
}
