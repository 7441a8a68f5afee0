import { errorMessage, SwarmError } from '../../../common/errors.ts';
import { checkIsolation } from '../../runtime/oci/isolation.ts';
import { resources } from '../../runtime/oci/resources.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { EventBus } from '../events.ts';
import { checkName } from '../names.ts';
import type { Sandboxes } from '../network/sandboxes.ts';
import type { HostConfig } from '../types.ts';
import { withoutUnsupported } from './block-limits.ts';
import { checkRequestLimits } from './check-limits.ts';
import type { ContainerEntry } from './container.ts';
import { withoutLink } from './links.ts';
import type { ContainerTable } from './table.ts';
import { validate } from './validate.ts';

/** The keys of HostConfig that may change after creation. */
const UPDATABLE = new Set([
  'BlkioWeight',
  'CpuPeriod',
  'CpuQuota',
  'CpuShares',
  'CpusetCpus',
  'CpusetMems',
  'Memory',
  'MemoryReservation',
  'MemorySwap',
  'NanoCpus',
  'PidsLimit',
  'RestartPolicy',
]);

export interface SettingsComponents {
  readonly runtime: Runtime;
  readonly sandboxes: Sandboxes;
  readonly table: ContainerTable;
  readonly events: EventBus;
}

/** Changes an existing container's name, limits and restart policy. */
export class Settings {
  readonly #parts: SettingsComponents;
  readonly #cpus: number;

  constructor(components: SettingsComponents, init: { cpus: number }) {
    this.#parts = components;
    this.#cpus = init.cpus;
  }

  async rename(entry: ContainerEntry, name: string): Promise<void> {
    const { events, sandboxes, table } = this.#parts;
    const wanted = name.replace(/^\//, '');
    checkName(wanted);
    await entry.lock.run(async () => {
      const oldName = entry.record.name;
      if (wanted === oldName) {
        const message = 'Renaming a container with the same name as its current name';
        throw new SwarmError('SWM_INVALID_ARGUMENT', message);
      }
      table.reserve(wanted, entry.id);
      table.release(oldName);
      const sandbox = sandboxes.rename(entry.id, wanted);
      await table.update(entry, { name: wanted, ...(sandbox ? { sandbox } : {}) });
      events.container('rename', entry.record, { oldName: `/${oldName}` });
    });
  }

  async unlink(entry: ContainerEntry, alias: string): Promise<void> {
    const { sandboxes, table } = this.#parts;
    await entry.lock.run(async () => {
      const Links = withoutLink(entry.record, alias);
      await table.update(entry, { hostConfig: { ...entry.record.hostConfig, Links } });
      await sandboxes.refreshFiles(entry.record);
    });
  }

  /** Limits apply immediately, a restart policy at the next exit. Resolves with warnings. */
  async update(entry: ContainerEntry, wanted: Partial<HostConfig>): Promise<string[]> {
    const { events, runtime, table } = this.#parts;
    checkRequestLimits({ HostConfig: wanted });
    checkIsolation(wanted);
    const { host: change, warnings } = withoutUnsupported(wanted, runtime.features.blockIo);
    await entry.lock.run(async () => {
      const given = Object.fromEntries(
        Object.entries(change).filter(([key, value]) => UPDATABLE.has(key) && isGiven(value)),
      );
      const hostConfig: HostConfig = { ...entry.record.hostConfig, ...given };
      const machine = { cpus: this.#cpus, cpuset: runtime.features.cpuset };
      validate(entry.record.config, hostConfig, machine);
      if (entry.active) {
        const { devices: _, ...limits } = resources(hostConfig, [], runtime.features);
        const { BlkioWeight: weight } = given as HostConfig;
        const blockIO = weight ? { blockIO: { weight } } : {};
        await runtime.tasks.update(entry.id, { ...limits, ...blockIO }).catch(explainRefusal);
      }
      await table.update(entry, { hostConfig });
      events.container('update', entry.record);
    });
    return warnings;
  }
}

/** runc exits with an error when the kernel refuses a value for the container's cgroup. */
function explainRefusal(error: unknown): never {
  const [, reason] =
    /runc did not terminate successfully: [^:]*: (.*)/.exec(errorMessage(error)) ?? [];
  if (!reason) throw error;
  throw new SwarmError('SWM_INVALID_ARGUMENT', `cannot update the container: ${reason}`, {
    cause: error,
  });
}

/** The CLI sends zeros and empty strings for unset fields. */
function isGiven(value: unknown): boolean {
  const { Name } = (value ?? {}) as { Name?: unknown };
  return Boolean(value) && Name !== '';
}
