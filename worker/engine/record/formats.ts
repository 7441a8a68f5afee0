import * as is from '../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../common/system/storage/stored-format.ts';
import {
  allowListsShape,
  canaryShape,
  endpointShape,
  sandboxShape,
} from '../../../netdriver/index.ts';
import type {
  ContainerState,
  HealthResult,
  MountPoint,
  RestartMark,
  StopOptions,
  VolumeInfo,
} from '../types.ts';
import { migrateFirstRelease } from './migrations.ts';
import type {
  ContainerRecord,
  HookProgress,
  InjectedPath,
  PendingExit,
  PendingStart,
  SwarmAttachment,
} from './record.ts';
import { seedShape } from './seeds.ts';

const lostWith = is.optional(is.oneOf('host', 'runtime', 'disk'));

const state = is.object<ContainerState>({
  status: is.oneOf('created', 'running', 'paused', 'restarting', 'removing', 'exited', 'dead'),
  pid: is.number,
  exitCode: is.number,
  error: is.string,
  oomKilled: is.boolean,
  startedAt: is.number,
  finishedAt: is.number,
  health: is.oneOf('none', 'starting', 'healthy', 'unhealthy'),
  lostWith,
});

const mount = is.object<MountPoint>({
  type: is.oneOf('bind', 'volume', 'tmpfs', 'image'),
  name: is.string,
  source: is.string,
  destination: is.string,
  driver: is.string,
  mode: is.string,
  readWrite: is.boolean,
  propagation: is.string,
  nonRecursive: is.boolean,
  tmpfsOptions: is.string,
  anonymous: is.boolean,
  image: is.optional(
    is.object<NonNullable<MountPoint['image']>>({
      id: is.string,
      snapshot: is.string,
      root: is.string,
    }),
  ),
});

const probe = is.object<HealthResult>({
  start: is.number,
  end: is.number,
  exitCode: is.number,
  output: is.string,
});

const attachment = is.object<SwarmAttachment>({
  id: is.string,
  networkId: is.string,
  network: is.string,
  address: is.string,
});

const restart = is.object<RestartMark>({
  isDue: is.boolean,
  stop: is.object<StopOptions>({ timeout: is.optional(is.number), signal: is.optional(is.string) }),
  holdsTraffic: is.boolean,
});

export const CONTAINER_FORMAT = new StoredFormat({
  migrations: [migrateFirstRelease],
  shape: is.object<ContainerRecord>({
    id: is.string,
    name: is.string,
    createdAt: is.number,
    config: is.opaque(),
    hostConfig: is.opaque(),
    networks: is.opaque(),
    imageId: is.string,
    imageManifest: is.optional(is.opaque()),
    mounts: is.listOf(mount),
    injected: is.listOf(is.object<InjectedPath>({ source: is.string, target: is.string })),
    seeds: is.optional(is.listOf(seedShape)),
    taskId: is.string,
    taskEndpoints: is.listOf(endpointShape),
    holdsTraffic: is.optional(is.boolean),
    canary: is.optional(canaryShape),
    allowLists: is.optional(allowListsShape),
    peerConfiguresNetwork: is.optional(is.boolean),
    hookProgress: is.optional(
      is.object<HookProgress>({ phase: is.string, succeeded: is.number, pid: is.number }),
    ),
    restart: is.optional(restart),
    state,
    pendingStart: is.optional(
      is.object<PendingStart>({ startedAt: is.number, sandbox: is.optional(sandboxShape) }),
    ),
    pendingExit: is.optional(
      is.object<PendingExit>({
        exitCode: is.number,
        finishedAt: is.number,
        oomKilled: is.boolean,
        lostWith,
      }),
    ),
    healthLog: is.listOf(probe),
    failingStreak: is.number,
    restartCount: is.number,
    stoppedByUser: is.boolean,
    sandbox: is.optional(sandboxShape),
    attachments: is.listOf(attachment),
  }),
});

export const VOLUME_FORMAT = new StoredFormat({
  shape: is.object<VolumeInfo>({
    name: is.string,
    driver: is.string,
    mountpoint: is.string,
    createdAt: is.number,
    labels: is.opaque(),
    options: is.opaque(),
  }),
});
