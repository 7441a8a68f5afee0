import { errorMessage, invalid, SwarmError } from '../../../common/base/errors.ts';
import { checkIsolation } from '../../runtime/oci/isolation.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { EventBus } from '../events.ts';
import { checkName } from '../names.ts';
import type { Sandboxes } from '../network/sandboxes.ts';
import { withoutLink } from '../record/links.ts';
import { checkRequestLimits } from '../request-limits.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { WriteGate } from '../state/write-gate.ts';
import type { HostConfig } from '../types.ts';
import { validate } from './checks/validate.ts';
import { planUpdate } from './update-plan.ts';

export interface SettingsComponents {
  readonly runtime: Runtime;
  readonly sandboxes: Sandboxes;
  readonly table: ContainerTable;
  readonly events: EventBus;
  readonly writeGate: WriteGate;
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
        throw invalid('Renaming a container with the same name as its current name');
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
    const { events, runtime, table, writeGate } = this.#parts;
    checkRequestLimits({ HostConfig: wanted });
    checkIsolation(wanted);
    return entry.lock.run(async () => {
      const { features } = runtime;
      const { hostConfig, limits, warnings } = planUpdate(
        entry.record.hostConfig,
        wanted,
        features,
      );
      validate(entry.record.config, hostConfig, { cpus: this.#cpus, cpuset: features.cpuset });
      // runc may freeze and thaw the cgroup for an update.
      await writeGate.run(entry.record.mounts, async () => {
        if (entry.active) await runtime.tasks.update(entry.id, limits).catch(explainRefusal);
      });
      await table.update(entry, { hostConfig });
      events.container('update', entry.record);
      return warnings;
    });
  }
}

/** runc exits with an error when the kernel refuses a value for the container's cgroup. */
function explainRefusal(error: unknown): never {
  const [, reason] = /did not terminate successfully: [^:]*: (.*)/.exec(errorMessage(error)) ?? [];
  if (!reason) throw error;
  throw new SwarmError('SWM_INVALID_ARGUMENT', `cannot update the container: ${reason}`, {
    cause: error,
  });
}
