import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { UndoStack } from '../../../common/async/undo.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { inheritedLabels } from '../../../common/workloads/labels/table.ts';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import { parsePlatform, platformText, runsOn } from '../../runtime/image/store/platform.ts';
import type { StoredImage } from '../../runtime/image/store/store.ts';
import { chainIds } from '../../runtime/image/store/unpack.ts';
import { cgroupParent } from '../../runtime/oci/cgroups-path.ts';
import { type OciRuntimes, RUNC } from '../../runtime/oci/runtimes.ts';
import { containerSecurity } from '../../runtime/oci/security.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { Reclaimer } from '../disk/reclaimer.ts';
import { usedPercent } from '../disk/used-percent.ts';
import type { EventBus } from '../events.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import type { ImageUsage } from '../image/usage.ts';
import { platformManifest } from '../image/view.ts';
import type { ContainerLogs } from '../logs/container-logs.ts';
import { resolveLogConfig } from '../logs/settings.ts';
import { checkName, generateName } from '../names.ts';
import { mayConfigureNetwork, type Sandboxes } from '../network/sandboxes.ts';
import { mergeConfig } from '../record/config-merge.ts';
import { withLinkedIds } from '../record/links.ts';
import { requestedNetworks } from '../record/network-plan.ts';
import { type ContainerRecord, newState, volumesOf } from '../record/record.ts';
import { splitSeeds } from '../record/seeds.ts';
import { withIds } from '../record/shared-namespaces.ts';
import { checkMergedLimits, checkRequestLimits } from '../request-limits.ts';
import { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import { Waits } from '../state/waits.ts';
import { asPopulated, type WriteGate } from '../state/write-gate.ts';
import type { ContainerCreateBody, EngineApi, HostConfig } from '../types.ts';
import type { InjectedFiles } from '../volume/injected-files.ts';
import { makeMountPoints, populateVolumes } from '../volume/mount-points.ts';
import {
  inheritedMounts,
  type MountRequest,
  mountRequests,
  parseVolumesFrom,
  withSlotVolumes,
} from '../volume/mounts.ts';
import type { Volumes } from '../volume/volumes.ts';
import { ignoredOptionWarnings } from './checks/ignored-options.ts';
import type { PlatformChecks } from './checks/platform.ts';
import { withoutUnsupported } from './checks/unsupported-limits.ts';
import { validate } from './checks/validate.ts';
import { Cohort } from './cohort.ts';
import { type ApiSockets, keepingApiSocketLink, linkApiSocket } from './spec/api-sockets.ts';
import { deviceWeightWarnings } from './spec/block-limits.ts';
import { writeMarkerFile } from './spec/marker-file.ts';
import { mountFailed } from './start-reason.ts';

/** containerd prepares snapshots one by one. The size keeps a cohort's event loop turns short. */
const COHORT = { sizeMax: 10, waitMaxMs: 200 };

export interface CreatorComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly logs: ContainerLogs;
  readonly runtime: Runtime;
  readonly ociRuntimes: OciRuntimes;
  readonly platforms: PlatformChecks;
  readonly table: ContainerTable;
  readonly sandboxes: Pick<Sandboxes, 'findLocal'>;
  readonly volumes: Volumes;
  readonly fsHelper: FsHelper;
  readonly files: InjectedFiles;
  readonly apiSockets: Pick<ApiSockets, 'mountOf'>;
  readonly events: EventBus;
  readonly writeGate: WriteGate;
  readonly imageUsage: ImageUsage;
  readonly reclaimer: Reclaimer;
}

/** Shared by the attempts of one creation. */
interface Attempts extends Creation {
  readonly image: StoredImage;
  /** Its failure is final: another attempt would accept the partial copy as the volume's data. */
  populated?: Promise<void>;
}

export interface CreatorInit {
  readonly dir: string;
  readonly cpus: number;
  /** Identify this engine's snapshots in a shared containerd. */
  readonly labels: Readonly<Record<string, string>>;
}

type CreateOptions = Parameters<EngineApi['create']>[1];

interface Creation {
  readonly id: string;
  readonly name: string;
  readonly body: ContainerCreateBody;
  readonly options: CreateOptions;
  readonly signal: AbortSignal;
}

/** Creates containers, resolving everything that can be decided before the start. */
export class Creator {
  readonly #parts: CreatorComponents;
  readonly #dir: string;
  readonly #cpus: number;
  readonly #labels: Readonly<Record<string, string>>;
  readonly #cohort: Cohort;
  /** The creations in progress, by container name. */
  readonly #pending = new Map<string, { waits: Waits; done: Promise<unknown> }>();

  constructor(components: CreatorComponents, init: CreatorInit) {
    this.#parts = components;
    this.#dir = init.dir;
    this.#cpus = init.cpus;
    this.#labels = init.labels;
    this.#cohort = new Cohort(components, COHORT);
  }

  async create(
    body: ContainerCreateBody,
    options: CreateOptions,
  ): Promise<{ id: string; warnings: string[] }> {
    const { random, table } = this.#parts;
    checkRequestLimits(body);
    const id = newHexId(random);
    const name = options.name?.replace(/^\//, '') || generateName(random, (n) => table.hasName(n));
    checkName(name);
    table.reserve(name, id);
    const waits = new Waits();
    const created = waits.run(
      (signal) => this.#create({ id, name, body, options, signal }),
      options.signal,
    );
    const pending = { waits, done: created.catch(() => {}) };
    this.#pending.set(name, pending);
    try {
      return await created;
    } finally {
      if (this.#pending.get(name) === pending) this.#pending.delete(name);
    }
  }

  /**
   * Cancels the creation of the container `name` if it waits for a remote mount. Resolves when the
   * creation has ended either way; undefined if there is none.
   */
  cancel(name: string): Promise<unknown> | undefined {
    const pending = this.#pending.get(name);
    pending?.waits.cancel(name, 'removed');
    return pending?.done;
  }

  async #create(wanted: Creation): Promise<{ id: string; warnings: string[] }> {
    const { events, imageUsage, logger, reclaimer, runtime, table } = this.#parts;
    const { body, id, name, options } = wanted;
    const undo = new UndoStack({ logger });
    undo.push(() => table.release(name));
    try {
      const image = await this.#image(body.Image, options.platform);
      const { host, warnings } = withoutUnsupported(body.HostConfig ?? {}, runtime.features);
      const log = resolveLogConfig(host, this.#parts.logs.defaults, {
        isTask: options.task !== undefined,
        labels: { ...image.config.config?.Labels, ...body.Labels },
      });
      warnings.push(...log.warnings, ...(await deviceWeightWarnings(host)));
      // The agent has no client to show warnings to.
      if (options.task) for (const warning of log.warnings) logger.warn({ name }, warning);
      const possible = { ...body, HostConfig: { ...host, LogConfig: log.LogConfig } };
      const attempts: Attempts = { ...wanted, body: possible, image };
      const record = await imageUsage.holding(image.id, () =>
        reclaimer.retryingWorkload(
          () => this.#add(attempts, undo),
          // A container copies at most its image, which fits on a half-empty disk.
          (disk) => usedPercent(disk) < 50,
        ),
      );
      if (!options.task)
        for (const name of volumesOf(record)) await this.#parts.volumes.stamps.use({ name });
      events.container('create', record);
      const isLocal = (network: string) => this.#parts.sandboxes.findLocal(network) !== undefined;
      warnings.push(...ignoredOptionWarnings(possible, isLocal));
      warnings.push(...this.#warnings(image, options.platform));
      return { id, warnings };
    } catch (error) {
      await undo.unwind();
      throw error;
    }
  }

  /** A failed attempt can be repeated, unless it left a volume half populated. */
  async #add(wanted: Attempts, undo: UndoStack): Promise<ContainerRecord> {
    if (wanted.populated) await wanted.populated;
    const attempt = new UndoStack(this.#parts);
    try {
      const { record, rootfs } = await this.#prepare(wanted, attempt);
      await this.#parts.table.add(new ContainerEntry(record, { freshRootfs: rootfs }));
      undo.push(() => attempt.unwind());
      return record;
    } catch (error) {
      await attempt.unwind();
      throw error;
    }
  }

  async #prepare(
    wanted: Attempts,
    undo: UndoStack,
  ): Promise<{ record: ContainerRecord; rootfs: readonly Mount[] }> {
    const { clock, files, runtime } = this.#parts;
    const { id, name, body, image, options, signal } = wanted;
    const { HostConfig: givenHost, NetworkingConfig, ...own } = body;
    const hostConfig: HostConfig = {
      ...givenHost,
      ...(givenHost?.CgroupParent
        ? { CgroupParent: cgroupParent(givenHost.CgroupParent, runtime.features) }
        : {}),
      ...this.#runtimeOf(givenHost),
      ...withIds(givenHost ?? {}, (other) => this.#other(other).id),
      ...withLinkedIds(
        givenHost ?? {},
        (other) => this.#other(other, `could not get container for ${other}: `).id,
      ),
    };
    // Docker shows null for a container without a limit, and 0 once an update has lifted one.
    if ((hostConfig.PidsLimit ?? 0) <= 0) delete hostConfig.PidsLimit;
    const defaults = { ...image.config.config };
    if (options.task) defaults.Labels = inheritedLabels(defaults.Labels ?? {});
    const config = mergeConfig(own, defaults);
    checkMergedLimits(config, hostConfig);
    validate(config, hostConfig, { cpus: this.#cpus, cpuset: runtime.features.cpuset });
    const { apparmorProfile = '' } = containerSecurity(hostConfig, runtime.features);
    await runtime.apparmor.check(apparmorProfile);
    const requests = withSlotVolumes(
      mountRequests(config, hostConfig, this.#inherited(hostConfig)),
      options.task?.slotVolumes,
    );
    const task = options.task;
    // A task with endpoints joins a local network only if its network mode asks for one.
    const isOnNode = !task?.endpoints.length || Boolean(hostConfig.NetworkMode);
    const networks = isOnNode
      ? requestedNetworks(hostConfig, NetworkingConfig?.EndpointsConfig ?? {})
      : {};

    const dir = join(this.#dir, id);
    undo.push(() => rm(dir, { recursive: true, force: true }));
    await mkdir(dir, { recursive: true, mode: 0o710 });
    const parent = chainIds(image.config.rootfs.diff_ids).at(-1) ?? '';
    undo.push(() => runtime.snapshots.remove(id));
    const snapshot = { now: clock.now(), labels: this.#labels };
    const rootfs = await this.#cohort.join(runtime.snapshots.prepare(id, parent, snapshot));
    const context = { ...this.#parts, signal, containerId: id, dir, snapshot };
    const imageManifest = platformManifest(image);
    // A task is rejected before it has a volume here. Other containers may be created only to copy files out.
    if (task) {
      const mountTargets = [
        ...requests.map(({ target }) => target),
        ...task.files.map(({ path }) => path),
      ];
      const { platform } = imageManifest;
      await this.#parts.platforms.check({
        config,
        imageId: image.id,
        platform,
        rootfs,
        mountTargets,
        dir,
      });
    }
    await writeMarkerFile(rootfs);
    if (task?.hasApiSocket) linkApiSocket(rootfs, join(dir, 'mount'));
    const mounts = await makeMountPoints(
      requests,
      { ...context, permits: task?.permits },
      undo,
    ).catch(mountFailed);
    wanted.populated = this.#parts.writeGate
      .run(asPopulated(mounts), () => populateVolumes(requests, mounts, { ...context, rootfs }))
      .catch(mountFailed);
    await wanted.populated;
    undo.push(() => files.remove(id));
    const written = await files.write(id, task?.files ?? []);
    const { injected, seeds } = splitSeeds(requests, task?.files ?? [], written);
    if (task?.hasApiSocket) injected.push(this.#parts.apiSockets.mountOf(id));
    const record: ContainerRecord = {
      id,
      name,
      createdAt: clock.now(),
      config,
      hostConfig,
      networks,
      imageId: image.id,
      imageManifest,
      mounts: task?.hasApiSocket ? mounts.map(keepingApiSocketLink) : mounts,
      injected,
      ...(seeds.length > 0 && { seeds }),
      taskId: task?.taskId ?? '',
      taskEndpoints: task?.endpoints ?? [],
      ...(task?.holdsTraffic && { holdsTraffic: true }),
      ...(task?.networkPeers?.some(mayConfigureNetwork) && { peerConfiguresNetwork: true }),
      state: newState,
      healthLog: [],
      failingStreak: 0,
      restartCount: 0,
      stoppedByUser: false,
      attachments: [],
    };
    return { record, rootfs };
  }

  /** Stored by name, so that a container keeps its runtime when the node's default changes. */
  #runtimeOf({ Runtime }: HostConfig = {}): Pick<HostConfig, 'Runtime'> {
    const { ociRuntimes } = this.#parts;
    const name = Runtime || ociRuntimes.defaultName;
    ociRuntimes.get(name);
    return name === RUNC ? {} : { Runtime: name };
  }

  #inherited({ VolumesFrom }: HostConfig): MountRequest[] {
    return (VolumesFrom ?? []).flatMap((text) => {
      const { container, readOnly } = parseVolumesFrom(text);
      const { mounts } = this.#other(container);
      return inheritedMounts(mounts, {
        readOnly,
        mountpointOf: (volume) => this.#parts.volumes.inspect(volume).mountpoint,
      });
    });
  }

  /** Avoids SWM_NOT_FOUND, which makes the Docker CLI pull the image and retry. */
  #other(name: string, prefix = ''): ContainerRecord {
    try {
      return this.#parts.table.get(name).record;
    } catch (error) {
      if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
      throw new SwarmError('SWM_INVALID_ARGUMENT', `${prefix}${error.message}`);
    }
  }

  async #image(reference: string, platform: string | undefined): Promise<StoredImage> {
    if (!reference) throw new SwarmError('SWM_INVALID_ARGUMENT', 'no image specified');
    const { runtime } = this.#parts;
    const image = await runtime.images.resolve(reference);
    this.#parts.imageUsage.touch(image.id);
    if (platform) {
      const wanted = parsePlatform(platform, runtime.platform);
      // A 404 makes the CLI pull the image for the requested platform.
      if (!runsOn(image.config, wanted)) {
        const message =
          `image with reference ${reference} was found but its platform (${platformText(image.config)}) ` +
          `does not match the specified platform (${platformText(wanted)})`;
        throw new SwarmError('SWM_NOT_FOUND', message);
      }
    }
    return image;
  }

  #warnings(image: StoredImage, platform: string | undefined): string[] {
    const host = this.#parts.runtime.cpuPlatform;
    if (platform || runsOn(image.config, host)) return [];
    return [
      `The requested image's platform (${platformText(image.config)}) does not match the ` +
        `detected host platform (${platformText(host)}) and no specific platform was requested`,
    ];
  }
}
