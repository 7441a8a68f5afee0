import { readdirSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { pino } from 'pino';
import { type Clock, systemClock } from '../../../../../../common/async/clock.ts';
import { systemRandom } from '../../../../../../common/base/random.ts';
import type { NodeAccess } from '../../../../../../swarmd/node-rpc/data/node-session.ts';
import { NodeVolumeCopier } from '../../../../../../swarmd/node-rpc/data/volume-copier.ts';
import { STANDBY_PATH } from '../../../../../../swarmd/node-rpc/protocol.ts';
import { serveStandby } from '../../../../../../swarmd/node-rpc/server/standby.ts';
import { serveTransfer } from '../../../../../../swarmd/node-rpc/server/transfer.ts';
import { deleteVolume, recreateMissing } from '../../../../../../worker/engine/data/install.ts';
import { VolumeStandbys } from '../../../../../../worker/engine/data/standby/standbys.ts';
import { Staging } from '../../../../../../worker/engine/data/transfer/staging.ts';
import type { RunOperation } from '../../../../../../worker/engine/data/transfer/transfer-process.ts';
import { VolumeTransfers } from '../../../../../../worker/engine/data/transfer/transfers.ts';
import { Reclaimer } from '../../../../../../worker/engine/disk/reclaimer.ts';
import { Volumes, type VolumesComponents } from '../../../../../../worker/engine/volume/volumes.ts';
import { idleSnapshots, runInProcess } from './doubles.ts';
import { type Cleanup, scratch } from './trees.ts';

export type VolumeNode = Awaited<ReturnType<typeof volumeNode>>;

export interface NodeOptions {
  /** With the files of an earlier node, to restart it. */
  readonly dir?: string;
  readonly run?: RunOperation;
}

/** The volumes of an engine on a real directory, without containers or a database. */
export async function volumeNode(
  t: Cleanup,
  clock: Clock = systemClock,
  options: NodeOptions = {},
) {
  // Registered first, so that the collector stops before its directory is removed.
  t.after(() => staging.stop());
  const { dir = scratch(t), run = runInProcess } = options;
  const nothing = async () => {};
  const logger = pino({ level: 'silent' });
  const components = {
    logger,
    random: systemRandom,
    clock,
    database: { putVolume: nothing, deleteVolume: nothing, volumes: async () => volumesIn(dir) },
    events: { emit: nothing },
    reserve: { freeSpace: nothing },
    deleteVolume,
    recreateMissing,
    users: () => [],
  };
  const volumes = new Volumes(components as unknown as VolumesComponents, { dir });
  const staging: Staging = new Staging(
    { clock, logger, reclaimer: new Reclaimer({ logger }, { dir }) },
    { dir: join(dir, '.staging') },
  );
  const standbys = new VolumeStandbys(
    {
      logger,
      reserve: components.reserve,
      run,
      snapshots: idleSnapshots(volumes),
      staging,
      volumes,
    },
    { dir: join(dir, '.standby') },
  );
  await volumes.load();
  await staging.start();
  await standbys.load();
  return {
    dir,
    serveTransfer,
    standbys,
    volumes,
    staging,
    logger,
    flushVolumes: nothing,
    transfers: new VolumeTransfers({ clock, volumes, staging, seeds: standbys }),
  };
}

function volumesIn(dir: string): object[] {
  return readdirSync(dir, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.'))
    .map(({ name }) => ({ name, mountpoint: join(dir, name, '_data'), labels: {}, options: {} }));
}

export function copierOf(nodes: Readonly<Record<string, VolumeNode>>): NodeVolumeCopier {
  return new NodeVolumeCopier({ ...accessTo(nodes), imagesOf: () => [] });
}

/** Reaches `nodes` by their keys, over in-process HTTP. */
export function accessTo(nodes: Readonly<Record<string, VolumeNode>>): NodeAccess {
  const connect = (nodeId: string) => {
    const [ours, theirs] = duplexPair();
    ours.once('close', () => theirs.destroy());
    theirs.once('close', () => ours.destroy());
    createServer((incoming, response) => {
      const query = new URLSearchParams(incoming.url?.split('?')[1]);
      const node = nodes[nodeId] as VolumeNode;
      if (incoming.url === STANDBY_PATH) void serveStandby(node, incoming, response);
      else void node.serveTransfer(node, query, incoming, response);
    }).emit('connection', theirs);
    return ours;
  };
  const headers = { connection: 'keep-alive' };
  return {
    engines: () => ({
      request: (id, options) =>
        request({ ...options, headers, createConnection: () => connect(id) }),
    }),
    nodeName: (id) => id,
  };
}
