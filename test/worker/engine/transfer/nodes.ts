import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import type { TestContext } from 'node:test';
import { pino } from 'pino';
import { type Clock, systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/random.ts';
import { serveTransfer } from '../../../../swarmd/node-rpc/serve-transfer.ts';
import { NodeVolumeCopier } from '../../../../swarmd/node-rpc/volume-copier.ts';
import { Staging } from '../../../../worker/engine/transfer/staging.ts';
import { VolumeTransfers } from '../../../../worker/engine/transfer/transfers.ts';
import { Volumes, type VolumesComponents } from '../../../../worker/engine/volume/volumes.ts';
import { scratch } from './trees.ts';

export type VolumeNode = Awaited<ReturnType<typeof volumeNode>>;

/** The volumes of an engine on a real directory, without containers or a database. */
export async function volumeNode(t: TestContext, clock: Clock = systemClock) {
  // Registered first, so that the collector stops before its directory is removed.
  t.after(() => staging.stop());
  const dir = scratch(t);
  const nothing = async () => {};
  const logger = pino({ level: 'silent' });
  const components = {
    logger,
    random: systemRandom,
    clock,
    database: { putVolume: nothing, deleteVolume: nothing },
    events: { emit: nothing },
    reserve: { freeSpace: nothing },
    users: () => [],
  };
  const volumes = new Volumes(components as unknown as VolumesComponents, { dir });
  const staging: Staging = new Staging({ clock, logger }, { dir: join(dir, '.staging') });
  await staging.start();
  return {
    volumes,
    staging,
    logger,
    flushVolumes: nothing,
    transfers: new VolumeTransfers({ volumes, staging }),
  };
}

/** A copier that reaches `nodes` by their keys, over in-process HTTP. */
export function copierOf(nodes: Readonly<Record<string, VolumeNode>>): NodeVolumeCopier {
  const connect = (nodeId: string) => {
    const [ours, theirs] = duplexPair();
    ours.once('close', () => theirs.destroy());
    theirs.once('close', () => ours.destroy());
    createServer((incoming, response) => {
      const query = new URLSearchParams(incoming.url?.split('?')[1]);
      void serveTransfer(nodes[nodeId] as VolumeNode, query, incoming, response);
    }).emit('connection', theirs);
    return ours;
  };
  const headers = { connection: 'keep-alive' };
  return new NodeVolumeCopier({
    engines: () => ({
      request: (id, options) =>
        request({ ...options, headers, createConnection: () => connect(id) }),
    }),
    nodeName: (id) => id,
    imagesOf: () => [],
  });
}
