import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { Mutex } from '../../common/async/semaphore.ts';
import type { Startable } from '../../common/async/startable.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { newHexId } from '../../common/base/ids.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import { fromServiceError } from '../../common/system/grpc/errors.ts';
import { TaskOOM } from '../../proto/gen/containerd/task_events.ts';
import { AppArmor } from './apparmor.ts';
import { Binary, binaryVersion, versionIn } from './containerd/binary.ts';
import { ContainerdClient } from './containerd/client.ts';
import { PrivateContainerd } from './containerd/daemon.ts';
import { isAlreadyExists, isUnavailable } from './containerd/errors.ts';
import { MobyRecords } from './containerd/moby-records.ts';
import { isGone, unreapedProcess } from './containerd/unreaped.ts';
import { Watchdog } from './containerd/watchdog.ts';
import { hostFeatures } from './host.ts';
import { Exchange } from './image/exchange/exchange.ts';
import type { Members } from './image/exchange/members.ts';
import type { RegistryHostInit } from './image/registry/host.ts';
import { Assembler } from './image/store/assemble.ts';
import { ContentStore } from './image/store/content.ts';
import { hostPlatform, withCpuVariant } from './image/store/platform.ts';
import { ImageStore } from './image/store/store.ts';
import { TagHistory } from './image/store/tag-history.ts';
import type { Platform } from './image/store/types.ts';
import { Unpacker } from './image/store/unpack.ts';
import { Puller } from './image/transfer/pull.ts';
import { Pusher } from './image/transfer/push.ts';
import type { HostFeatures } from './oci/spec.ts';
import { Snapshots } from './snapshots.ts';
import { OomLog } from './system/oom-log.ts';
import { kill } from './system/processes.ts';
import { Tasks } from './task.ts';

const NAMESPACE = 'swarm';
const RETRY_MS = 100;
const CONNECT_ATTEMPTS = 10;
export const UPGRADE_CHECK_MS = 6_000;
/** Upgrades replace a binary in place, so only one check in this many searches the whole PATH. */
const CHECKS_PER_PATH_SEARCH = 10;

export interface RuntimeComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Give each other the content of images. */
  readonly members?: Members;
}

export interface RuntimeInit {
  readonly stateDir: string;
  readonly runDir: string;
  /** The socket of a running containerd; without it a private one is started. */
  readonly containerdAddress?: string;
  readonly containerdBinary?: string;
  readonly snapshotter?: string;
  readonly registries?: RegistryHostInit;
}

/** Everything that containerd does for us, wired up. */
export class Runtime implements Startable {
  readonly snapshotter: string;
  readonly oomLog = new OomLog();
  readonly platform: Platform;
  /** `platform` with the highest variant that the CPU runs, for choosing among an index's images. */
  readonly cpuPlatform: Platform;
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly tags: TagHistory;
  readonly unpacker: Unpacker;
  readonly assembler: Assembler;
  /** Read at each use, so that a reload can change its fields. */
  readonly registries: RegistryHostInit;
  readonly puller: Puller;
  readonly pusher: Pusher;
  /** Undefined where no other node is to be asked. */
  readonly exchange: Exchange | undefined;
  readonly snapshots: Snapshots;
  readonly tasks: Tasks;
  readonly watchdog: Watchdog;
  readonly #components: RuntimeComponents;
  readonly #daemon: PrivateContainerd | undefined;
  readonly #stopping = new AbortController();
  readonly apparmor: AppArmor;
  /** Of the running containerd and the installed runc; '' if unknown. */
  readonly versions = { containerd: '', runc: '' };
  readonly #mobyRecords: MobyRecords | undefined;
  readonly #runc = new Binary('runc');
  readonly #upgradeLock = new Mutex();
  #features: Omit<HostFeatures, 'apparmor'> | undefined;
  #nextUpgradeCheck: Promise<void> | undefined;
  #runcBinary: string | undefined;

  constructor(components: RuntimeComponents, init: RuntimeInit) {
    this.#components = components;
    this.snapshotter = init.snapshotter ?? 'overlayfs';
    this.platform = hostPlatform(process.arch);
    this.cpuPlatform = withCpuVariant(this.platform, readFileSync('/proc/cpuinfo', 'latin1'));
    const { clock } = components;
    this.apparmor = new AppArmor(components);
    if (!init.containerdAddress) {
      const { stateDir, runDir, containerdBinary } = init;
      const binary = containerdBinary ? { binary: containerdBinary } : {};
      this.#daemon = new PrivateContainerd(components, { stateDir, runDir, ...binary });
    }
    const address = init.containerdAddress ?? (this.#daemon as PrivateContainerd).paths.socket;
    const { snapshotter } = this;
    const client = new ContainerdClient({ clock }, { address, namespace: NAMESPACE });
    const content = new ContentStore({ client });
    const images = new ImageStore({ client, content });
    const unpacker = new Unpacker({ client, content, snapshotter });
    this.client = client;
    this.content = content;
    this.images = images;
    this.tags = new TagHistory(components, init);
    this.unpacker = unpacker;
    this.assembler = new Assembler({ content, images, unpacker, snapshotter });
    this.registries = { insecureRegistries: [], ...init.registries };
    const { members } = components;
    this.exchange = members && new Exchange({ ...components, members, client, content, images });
    this.puller = new Puller(
      {
        ...components,
        client,
        content,
        images,
        tags: this.tags,
        unpacker,
        assembler: this.assembler,
        exchange: this.exchange,
        newLeaseId: () => this.newLeaseId(),
      },
      this.registries,
    );
    this.pusher = new Pusher({ ...components, content, images }, this.registries);
    this.snapshots = new Snapshots({ client }, { snapshotter });
    const { logger } = components;
    this.#mobyRecords = this.#daemon && new MobyRecords({ client, logger });
    this.tasks = new Tasks(
      { client, clock, logger, mobyRecords: this.#mobyRecords },
      {
        runcRoot: join(init.runDir, 'runc'),
        snapshotter,
        namespace: NAMESPACE,
        containerdState: this.#daemon?.paths.state ?? dirname(address),
      },
    );
    this.watchdog = this.#newWatchdog();
  }

  #newWatchdog(): Watchdog {
    const { client, tasks } = this;
    const daemon = this.#daemon;
    return new Watchdog({
      ...this.#components,
      containerd: {
        isAwaited: () => client.isAwaited,
        ask: () => client.call(client.version.version, {}),
        ...(daemon ? { kill: () => daemon.kill() } : {}),
      },
      shims: { unreaped: unreapedProcess, isGone, ask: (id) => tasks.pids(id), kill },
    });
  }

  get features(): HostFeatures {
    if (!this.#features) throw new Error('the runtime is not started');
    return { ...this.#features, apparmor: this.apparmor.state };
  }

  async start(): Promise<void> {
    this.watchdog.start();
    await Promise.all([this.#readRunc(), this.apparmor.start(), this.#connect()]);
    await Promise.all([
      this.snapshots.check(),
      this.#readContainerdVersion(),
      this.#mobyRecords?.reconcile(),
    ]);
  }

  /** Applies upgrades of containerd and runc. Costs two stat(2) calls when there is none. */
  applyUpgrades(): Promise<void> {
    // Callers share a check that has not begun yet.
    this.#nextUpgradeCheck ??= this.#upgradeLock.run(async () => {
      await Promise.resolve(); // `#nextUpgradeCheck` is set by then.
      this.#nextUpgradeCheck = undefined;
      if (this.#stopping.signal.aborted) return;
      const daemon = this.#daemon;
      if (daemon && (await daemon.isOutdated())) {
        await this.client.whilePaused(() => daemon.restart());
        await this.#readContainerdVersion();
      }
      await this.#readRunc();
    });
    return this.#nextUpgradeCheck;
  }

  async #readContainerdVersion(): Promise<void> {
    const { client } = this;
    const init = { signal: this.#stopping.signal };
    const { version } = await client.call(client.version.version, {}, init);
    this.versions.containerd = versionIn(version);
  }

  async #readRunc(): Promise<void> {
    const binary = await this.#runc.identity();
    if (this.#features && binary === this.#runcBinary) return;
    const version = binaryVersion(this.#runc.program).catch(() => '');
    [this.#features, this.versions.runc] = await Promise.all([hostFeatures(), version]);
    this.#runcBinary = binary;
  }

  /** A private containerd may die in this very moment too: then another one is started. */
  async #connect(): Promise<void> {
    const { namespaces } = this.client;
    const namespace = { name: NAMESPACE, labels: {} };
    for (let attempt = 1; ; attempt++) {
      if (await this.#daemon?.isOutdated()) await this.#daemon?.restart();
      await this.#daemon?.ensure();
      try {
        return void (await this.client.call(namespaces.create, { namespace }));
      } catch (error) {
        if (isAlreadyExists(error)) return;
        if (!isUnavailable(error)) throw error;
        if (!this.#daemon || attempt === CONNECT_ATTEMPTS) throw unreachableError(error);
      }
      await sleep(this.#components.clock, RETRY_MS);
    }
  }

  /** containerd goes on running. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.oomLog.close();
    this.watchdog.stop();
    await this.#upgradeLock.run(async () => {}); // Waits for a restart in progress.
    await this.puller.dropUnfinished();
    await this.exchange?.close();
    this.client.close();
  }

  /** Ends a private containerd too: for tearing a host down. */
  async terminate(): Promise<void> {
    await this.stop();
    await this.#daemon?.terminate();
  }

  newLeaseId(): string {
    return newHexId(this.#components.random);
  }

  /**
   * Tells `outOfMemory` the id of a container when the kernel killed a process of it for memory, and
   * `returned` that containerd was away. A private one that died is started again.
   */
  async watch(listener: {
    outOfMemory: (containerId: string) => void;
    returned: () => Promise<void>;
  }): Promise<void> {
    const { clock, logger } = this.#components;
    const { signal } = this.#stopping;
    void this.#watchUpgrades();
    while (!signal.aborted) {
      await this.#watchOutOfMemory(listener.outOfMemory);
      try {
        await sleep(clock, RETRY_MS, signal);
        await this.#daemon?.ensure();
        await this.#readContainerdVersion();
        await listener.returned();
      } catch (error) {
        if (!signal.aborted) logger.error({ err: error }, 'containerd is unavailable');
      }
    }
  }

  async #watchUpgrades(): Promise<void> {
    const { clock, logger } = this.#components;
    const { signal } = this.#stopping;
    for (let check = 1; !signal.aborted; check++) {
      try {
        await sleep(clock, UPGRADE_CHECK_MS, signal);
        if (check % CHECKS_PER_PATH_SEARCH === 0) {
          this.#runc.forgetPath();
          this.#daemon?.binary.forgetPath();
          await this.#daemon
            ?.trimLog()
            .catch((err: unknown) => logger.debug({ err }, "failed to trim containerd's log"));
        }
        // A restart could interrupt a long call, and the next container start checks anyway.
        if (!this.client.isAwaited) await this.applyUpgrades();
      } catch (err) {
        if (!signal.aborted) logger.error({ err }, 'failed to apply a containerd or runc upgrade');
      }
    }
  }

  /** Resolves when the connection is gone. */
  async #watchOutOfMemory(listener: (containerId: string) => void): Promise<void> {
    const { events } = this.client;
    const { signal } = this.#stopping;
    const request = { filters: [`namespace==${NAMESPACE},topic=="/tasks/oom"`] };
    const stream = this.client.stream(events.subscribe, request, { signal });
    try {
      for await (const { event } of stream) {
        if (event) listener(TaskOOM.decode(event.value).containerId);
      }
    } catch {
      // So may a private containerd be.
    }
  }
}

function unreachableError(cause: unknown): SwarmError {
  const { message } = fromServiceError(cause);
  return new SwarmError('SWM_UNAVAILABLE', `containerd is not responding: ${message}`, {
    hint: 'Start containerd, or omit --containerd so that swarmd starts its own.',
    cause,
  });
}
