import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RecoveryPlan, RecoveryProgress } from '../../common/api/data/recovery.ts';
import type { Pacing } from '../../common/async/time-slices.ts';
import type { Random } from '../../common/base/random.ts';
import { splitPair } from '../../common/base/text.ts';
import type { StoredBackup } from '../../common/data/backups/stored-backup.ts';
import {
  forkBackup,
  type LostClusterComponents,
  openBackup,
  parseUnlockKey,
  planFork,
  type RecoveryOptions,
} from '../../manager/index.ts';
import { NodeDescription } from '../../proto/gen/swarm/types.ts';
import { alreadyInSwarm } from '../api/guards.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import type { Recovery, RecoveryRequest } from '../api/recovery.ts';
import { hostOf, resolveAddresses } from '../machine/addresses.ts';
import { listInterfaces } from '../machine/interfaces.ts';
import type { OpenRepository } from './archiver.ts';
import { BUNDLE_FILE, type BundleHeader, BundleReader } from './bundle.ts';
import { chooseState } from './choose-state.ts';

const PROGRESS_INTERVAL_MS = 2_000;

export interface RecoveryComponents extends Pacing {
  readonly random: Random;
  readonly node: SwarmNodeApi;
  readonly repository: OpenRepository;
  /** The daemon removes it at its next start. */
  readonly scratchDir: string;
}

interface OpenBundle {
  readonly header: BundleHeader;
  readonly reader: BundleReader;
}

/** One request to make this machine the manager of a lost cluster's successor. */
export class ClusterRecovery implements Recovery {
  readonly #parts: RecoveryComponents & LostClusterComponents;
  readonly #request: RecoveryRequest;
  readonly #addr: string;

  /** Throws for addresses that this machine cannot use. */
  constructor(components: RecoveryComponents, request: RecoveryRequest) {
    const { repository } = components;
    this.#parts = {
      ...components,
      list: async (one) => (await repository(one, 'volumes')).list(request.signal),
    };
    this.#request = request;
    this.#addr = hostOf(resolveAddresses(request, listInterfaces(), 4).advertiseAddr);
  }

  async plan(): Promise<RecoveryPlan> {
    const parts = this.#parts;
    const backup = await this.#choose();
    await mkdir(parts.scratchDir, { recursive: true, mode: 0o700 });
    const scratchDir = await mkdtemp(join(parts.scratchDir, 'plan-'));
    const { header, opened } = await this.#read(backup, async ({ header, reader }) => {
      const unlockKey = header.unlockKey ? parseUnlockKey(header.unlockKey) : undefined;
      const init = { archive: reader.state(), scratchDir, unlockKey };
      return { header, opened: await openBackup(parts, init) };
    }).finally(() => rm(scratchDir, { recursive: true, force: true }));
    const plan = await planFork(parts, opened, this.#options(header));
    return {
      ...plan,
      BackupID: backup.id,
      ClusterID: backup.clusterId,
      TakenAt: opened.manifest.createdAt,
      Images: header.images.length,
      Warnings: [...header.warnings, ...plan.Warnings],
      UnlockKey: header.unlockKey || undefined,
    };
  }

  async run(onProgress: (progress: RecoveryProgress) => void): Promise<string> {
    const { node } = this.#parts;
    const backup = await this.#choose();
    return this.#read(backup, ({ header, reader }) => {
      if (node.state().localNodeState !== 'inactive') throw alreadyInSwarm();
      const images = this.#reporting(reader.images(), backup, onProgress);
      return node.recover({
        ...this.#request,
        unlockKey: header.unlockKey,
        archive: reader.state(),
        // Before the membership exists, so that a restarted daemon has nothing left to load.
        fork: async (opened) => {
          if (header.images.length > 0) await node.engine.images.load(images);
          const successor = await forkBackup(this.#parts, opened, this.#options(header));
          // An aborted listing looks like an unreadable target.
          this.#request.signal.throwIfAborted();
          return successor;
        },
      });
    });
  }

  async #choose(): Promise<StoredBackup> {
    const { target, signal } = this.#request;
    const backups = await (await this.#parts.repository(target, 'cluster')).list(signal);
    return chooseState(backups, this.#request, (one) =>
      this.#read(one, async ({ header }) => header),
    );
  }

  async #read<T>({ id }: StoredBackup, use: (bundle: OpenBundle) => Promise<T>): Promise<T> {
    const { target, signal } = this.#request;
    const ended = new AbortController();
    const repository = await this.#parts.repository(target, 'cluster');
    const stream = repository.dump(id, BUNDLE_FILE, AbortSignal.any([signal, ended.signal]));
    try {
      const reader = new BundleReader(stream);
      return await use({ header: await reader.header(), reader });
    } finally {
      ended.abort();
      await stream.return(undefined);
    }
  }

  #options({ target: name, images }: BundleHeader): RecoveryOptions {
    const { target, availability, isRehearsal, keepsVolumes, minNodes, acceptsLoss } =
      this.#request;
    const { hostname, architecture, labels } = this.#parts.node.systemInfo();
    const description = NodeDescription.fromPartial({
      hostname,
      platform: { architecture, os: 'linux' },
      engine: { labels: Object.fromEntries(labels.map(splitPair)) },
    });
    const access = { name, address: target.address, credentials: target.credentials };
    const localVolumes = this.#parts.node.engine.volumes.list().map((volume) => volume.name);
    return {
      target: access,
      availability,
      isRehearsal,
      keepsVolumes,
      minNodes,
      acceptsLoss,
      images,
      localVolumes,
      description,
      addr: this.#addr,
    };
  }

  async *#reporting(
    source: AsyncIterable<Buffer>,
    { bytes: TotalBytes }: StoredBackup,
    onProgress: (progress: RecoveryProgress) => void,
  ): AsyncGenerator<Buffer> {
    const { clock } = this.#parts;
    let [Bytes, dueAt] = [0, -Infinity];
    for await (const chunk of source) {
      if (clock.monotonic() >= dueAt) {
        dueAt = clock.monotonic() + PROGRESS_INTERVAL_MS;
        onProgress({ Bytes, TotalBytes });
      }
      Bytes += chunk.length;
      yield chunk;
    }
  }
}
