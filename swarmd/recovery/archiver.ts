import { setMaxListeners } from 'node:events';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { truncatedList } from '../../common/base/text.ts';
import type { JobOptions, JobProgress } from '../../common/data/backups/snapshot.ts';
import { decodeRegistryAuth } from '../../common/docker/images/registry-auth.ts';
import { uploadOwner } from '../../common/docker/images/uploaded-images.ts';
import {
  type ClusterArchiver,
  formatUnlockKey,
  type ManagerApi,
  type ReadTx,
  type RepositoryKind,
  shortImage,
  type UsedImage,
  usedImages,
} from '../../manager/index.ts';
import type { BackupTargetSpec } from '../../proto/gen/swarm/backups.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../proto/gen/swarm/types.ts';
import type { ImagesApi, Repository } from '../../worker/index.ts';
import { clusterOf } from '../api/lookup.ts';
import { BUNDLE_FILE, type BundleHeader, writeBundle } from './bundle.ts';
import { imageLayout } from './image-layout.ts';
import { type LocatedImage, locateImages } from './locate-images.ts';
import type { ImageAccess } from './node-images.ts';

export type OpenRepository = (
  target: BackupTargetSpec,
  kind: RepositoryKind,
) => Promise<Pick<Repository, 'list' | 'backUpStream' | 'dump'>>;

const PARALLEL_QUERIES = 8;
const HEARTBEAT_MS = 5_000;
const NAMES_SHOWN = 10;

export interface ArchiverComponents extends Pacing {
  readonly manager: Pick<ManagerApi, 'backup' | 'heldUnlockKey' | 'readLocal'>;
  readonly nodeId: string;
  readonly images: (signal: AbortSignal) => ImageAccess;
  readonly registry: Pick<ImagesApi, 'distribution'>;
  readonly repository: OpenRepository;
}

interface Survey {
  readonly located: readonly LocatedImage[];
  /** Neither a node nor a registry supplies them. */
  readonly missing: readonly UsedImage[];
  readonly unreachable: readonly string[];
}

/** Streams the backup into restic, so that no key touches the disk. */
export async function backUpCluster(
  components: ArchiverComponents,
  target: BackupTargetSpec,
  runId: string,
  options: Parameters<ClusterArchiver['backUp']>[2],
): ReturnType<ClusterArchiver['backUp']> {
  const { clock, manager, nodeId } = components;
  const ended = new AbortController();
  const signal = AbortSignal.any([options.signal, ended.signal]);
  setMaxListeners(0, signal);
  const images = components.images(signal);
  const onProgress = withHeartbeat(clock, options.onProgress, signal);
  try {
    const state = await manager.backup({ local: false });
    const key = manager.heldUnlockKey;
    const tx = manager.readLocal((committed) => committed);
    const { id: clusterId, ancestors } = clusterOf(tx);
    const survey = await surveyImages(components, tx, images, signal);
    const warnings = survey.missing.length > 0 ? [describeMissing(survey)] : [];
    const header: BundleHeader = {
      target: target.annotations?.name ?? '',
      hostname: images.nodeName(nodeId),
      parentId: ancestors[0]?.clusterId ?? '',
      unlockKey: key ? formatUnlockKey(key) : '',
      images: survey.located.map(({ digest }) => digest),
      warnings,
    };
    const bundle = writeBundle(header, state, imageLayout(images, survey.located));
    const { series, trigger } = options;
    const tags = {
      clusterId,
      snapshotId: runId,
      volume: '',
      stack: '',
      group: [],
      ...(series && { series }),
      ...(trigger && { trigger }),
    };
    const repository = await components.repository(target, 'cluster');
    const id = await repository.backUpStream(bundle, BUNDLE_FILE, tags, { onProgress, signal });
    // The state is worth having, but a failed run raises an alert and expires no complete backup.
    const missing = survey.missing.filter(isIndispensable);
    if (missing.length === 0) return { backupId: id, warnings };
    // A silent node may be restarting. SWM_UNAVAILABLE would store the state again every second.
    throw new SwarmError(
      survey.unreachable.length > 0 ? 'SWM_TIMEOUT' : 'SWM_FAILED_PRECONDITION',
      `the state was stored as ${id.slice(0, 8)}, but ${describeMissing({ ...survey, missing })}`,
      { hint: 'Start a node that has the image, or deploy its service again.' },
    );
  } finally {
    ended.abort();
  }
}

/** Repeats the last progress until `signal` is aborted. Each step has a timeout of its own. */
function withHeartbeat(
  clock: Clock,
  report: JobOptions['onProgress'],
  signal: AbortSignal,
): JobOptions['onProgress'] {
  let last: JobProgress = { step: 'snapshot', bytes: 0, totalBytes: 0 };
  const beat = async () => {
    for (;;) await sleep(clock, HEARTBEAT_MS, signal).then(() => report(last));
  };
  beat().catch(() => {});
  return (progress) => {
    // The size of a stream is unknown until it ends.
    last = { ...progress, totalBytes: 0 };
    report(last);
  };
}

async function surveyImages(
  components: ArchiverComponents,
  tx: ReadTx,
  access: ImageAccess,
  signal: AbortSignal,
): Promise<Survey> {
  const used = await new TimeSlices(components, 'backup: list images').run(usedImages(tx));
  const queries = new Semaphore(PARALLEL_QUERIES);
  const attempt = <T>(query: () => Promise<T>) =>
    queries.run(async () => (signal.aborted ? undefined : query())).catch(() => undefined);
  const rank = ({ id, role }: Node) =>
    Number(id !== components.nodeId) + Number(role !== NodeRole.MANAGER);
  const unreachable: string[] = [];
  const list = async ({ id: nodeId, status }: Node) => {
    const isUp = status?.state !== NodeState.DOWN;
    const images = isUp ? await attempt(() => access.list(nodeId)) : undefined;
    if (!images) unreachable.push(access.nodeName(nodeId));
    return { nodeId, images: images ?? [] };
  };
  const nodes = [...tx.all('node')].sort((a, b) => rank(a) - rank(b));
  const { located, absent } = locateImages(used, await Promise.all(nodes.map(list)));
  const found = await Promise.all(
    absent.map(({ reference, registryAuth }) =>
      attempt(() => components.registry.distribution(reference, decodeRegistryAuth(registryAuth))),
    ),
  );
  signal.throwIfAborted();
  return { located, missing: absent.filter((_, i) => !found[i]), unreachable };
}

function isIndispensable({ isCurrent, isLocalOnly, reference }: UsedImage): boolean {
  return isCurrent && (isLocalOnly || uploadOwner(reference) !== undefined);
}

function describeMissing({ missing, unreachable }: Survey): string {
  const names = missing.map(({ reference }) => shortImage(reference));
  const cause = unreachable[0] ? ` (unreachable: ${truncatedList(unreachable, NAMES_SHOWN)})` : '';
  return `the backup lacks images that no node or registry supplied${cause}: ${truncatedList(names, NAMES_SHOWN)}`;
}
