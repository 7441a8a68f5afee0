import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import type { OciSpec } from '../../runtime/oci/types.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { TaskInfo } from '../../runtime/task.ts';
import type { EngineDatabase } from '../record/database.ts';
import { asStarted, type ContainerRecord, isActive, volumesOf } from '../record/record.ts';
import { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import { snapshotOwner } from '../volume/image-mounts.ts';
import type { Volumes } from '../volume/volumes.ts';
import { type ExitHandler, KILLED_EXIT_CODE } from './exit-handler.ts';
import type { HealthChecks } from './health/health.ts';
import { shouldStartAtBoot } from './restart-policy.ts';
import type { Starter, StarterInit } from './starter.ts';

/** The exit code that Docker reports for a process lost in a host shutdown. */
const LOST_EXIT_CODE = 255;

interface AdoptionComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly netdriver: NetDriverApi;
  readonly database: EngineDatabase;
  readonly table: ContainerTable;
  readonly starter: Starter;
  readonly exits: ExitHandler;
  readonly health: HealthChecks;
  readonly volumes: Volumes;
}

type AdoptionInit = Omit<StarterInit, 'cgroupParent'>;

/**
 * Adopts the containers of a previous daemon run: reconnects to running ones, records the exit
 * codes of exited ones, and removes partially created ones. Resolves with the containers to start
 * under their restart policy.
 */
export async function adopt(
  components: AdoptionComponents,
  init: AdoptionInit,
): Promise<ContainerEntry[]> {
  const { database, netdriver, runtime, table } = components;
  const [records, tasks, defined] = await Promise.all([
    database.containers(),
    runtime.tasks.list(),
    runtime.tasks.defined(init.labels),
  ]);
  const taskOf = new Map(tasks.map((task) => [task.containerId, task]));
  for (const record of records)
    table.restore(
      new ContainerEntry(
        withStartOutcome(withoutStaleRestart(record, init), taskOf.get(record.id)),
      ),
    );
  const specOf = new Map(defined.map(({ id, spec }) => [id, spec]));
  const running = table.all().filter((entry) => {
    const status = taskOf.get(entry.id)?.status;
    return isActive(entry.record) && (status === 'running' || status === 'paused');
  });
  await netdriver.start(running.flatMap(({ record }) => (record.sandbox ? [record.sandbox] : [])));
  const adopted = new Set(running);
  await Promise.all(
    table.all().map(async (entry) => {
      const task = taskOf.get(entry.id);
      const spec = specOf.get(entry.id);
      if (adopted.has(entry) && task && spec) await resume(components, entry, task, spec);
      else await settle(components, entry, task);
    }),
  );
  await removeStrays(components, init, defined, taskOf);
  return table.all().filter(({ record }) => record.state.status === 'restarting');
}

/** A reboot ends a restarting task like a running one: it has lost its secrets, and may have been replaced. */
function withoutStaleRestart(record: ContainerRecord, { ioDir }: AdoptionInit): ContainerRecord {
  if (!record.restart || existsSync(join(ioDir, record.id))) return record;
  return { ...record, restart: undefined, state: { ...record.state, lostWith: 'host' } };
}

/** containerd knows whether a start that the previous daemon began has taken effect. */
function withStartOutcome(
  { pendingStart, ...record }: ContainerRecord,
  task: TaskInfo | undefined,
): ContainerRecord {
  if (!pendingStart || !task || task.status === 'created') return record;
  return { ...record, ...asStarted(record, { ...pendingStart, pid: task.pid }) };
}

async function resume(
  components: AdoptionComponents,
  entry: ContainerEntry,
  task: TaskInfo,
  spec: OciSpec,
): Promise<void> {
  const { exits, health, starter, table, volumes } = components;
  volumes.adopt(volumesOf(entry.record), entry.id);
  const io = starter.io(entry.record);
  const log = await starter.openLog(entry.record);
  starter.connect(entry, io, log, { fresh: false });
  starter.connectInput(entry, io);
  // containerd reports no PID for an unresponsive shim.
  const pid = task.pid || entry.record.state.pid;
  const run = exits.watch(entry, { io, log, spec, pid });
  entry.run = run;
  const status = task.status === 'paused' ? 'paused' : 'running';
  await table.updateState(entry, { status, pid });
  if (status === 'running') await health.resume(entry);
  run.announce();
}

/** Records the exit of a container that was last seen running. */
async function settle(
  components: AdoptionComponents,
  entry: ContainerEntry,
  task: TaskInfo | undefined,
): Promise<void> {
  const { clock, exits, runtime, starter, table } = components;
  const { status } = entry.record.state;
  if (isActive(entry.record)) {
    const ended = task?.status === 'stopped' ? await runtime.tasks.wait(entry.id) : undefined;
    const io = starter.io(entry.record);
    const log = await starter.openLog(entry.record);
    // The FIFOs do not survive a reboot.
    const isSameBoot = io.exist();
    if (isSameBoot) starter.connect(entry, io, log, { fresh: false });
    const exitCode = isSameBoot ? KILLED_EXIT_CODE : LOST_EXIT_CODE;
    const lostWith: 'runtime' | 'host' = isSameBoot ? 'runtime' : 'host';
    const exit = ended ?? { exitCode, exitedAt: clock.now(), lostWith };
    await exits.finish(entry, exit, { io, log }, { atBoot: true });
  } else if (status === 'restarting' || status === 'removing') {
    await table.updateState(entry, { status: status === 'removing' ? 'dead' : 'exited' });
  }
  if (task) await starter.clear(entry.record);
  if (!shouldStartAtBoot(entry.record)) {
    // Left by an interrupted start; the next session releases them.
    if (entry.record.attachments.length > 0) await table.update(entry, { attachments: [] });
    // The previous daemon may have died between the exit and the removal.
    if (entry.record.state.status !== 'created') exits.autoRemove(entry);
    return;
  }
  await table.update(entry, { restartCount: 0, stoppedByUser: false });
  await table.updateState(entry, { status: 'restarting' });
}

/**
 * After a containerd outage, removes the tasks of starts that failed during it. Running tasks are
 * waited on continuously, so their exits are detected anyway.
 */
export async function removeFailedStarts({
  runtime,
  starter,
  table,
}: Pick<AdoptionComponents, 'runtime' | 'starter' | 'table'>): Promise<void> {
  for (const { containerId } of await runtime.tasks.list()) {
    const entry = table.byId(containerId);
    if (!entry || entry.active) continue;
    await entry.lock.run(async () => {
      if (!entry.active && !entry.removed) await starter.clear(entry.record);
    });
  }
}

/** Removes containers, snapshots and files that have no record. */
async function removeStrays(
  components: AdoptionComponents,
  init: AdoptionInit,
  defined: readonly { id: string; spec: OciSpec }[],
  taskOf: ReadonlyMap<string, TaskInfo>,
): Promise<void> {
  const { logger, runtime, table } = components;
  const strays = defined.filter(({ id }) => !table.byId(id));
  for (const { id, spec } of strays) {
    logger.info({ id }, 'removing partially created container');
    if (taskOf.has(id)) await runtime.tasks.clear(id, spec.linux.cgroupsPath);
    await runtime.tasks.undefine(id);
  }
  for (const key of await runtime.snapshots.keys(init.labels)) {
    if (!table.byId(snapshotOwner(key))) await runtime.snapshots.remove(key);
  }
  for (const dir of [init.containersDir, init.ioDir]) {
    for (const id of await readdir(dir).catch(() => [])) {
      if (!table.byId(id)) await rm(join(dir, id), { recursive: true, force: true });
    }
  }
}
