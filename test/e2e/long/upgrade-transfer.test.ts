// A volume moves between the transfer code of 0.2.0 and today's, under a leader of either.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeVolumeCopier } from '../../../swarmd/node-rpc/data/volume-copier.ts';
import { checkoutOf } from '../../compat/checkout.ts';
import { RELEASES } from '../../compat/releases.ts';
import {
  accessTo,
  type VolumeNode,
  volumeNode,
} from '../../unit/worker/engine/data/transfer/nodes.ts';
import {
  AS_ROOT,
  MIB,
  plantTree,
  snapshot,
  writeAt,
} from '../../unit/worker/engine/data/transfer/trees.ts';

const { signal } = new AbortController();
const { commit } = RELEASES.find(({ version }) => version === '0.2.0') ?? assert.fail();
const released = (path: string) => import(join(checkoutOf(commit), 'dist', path));

for (const leader of ['0.2.0', 'current']) {
  test(
    `a volume moves from and to a node of 0.2.0, under a ${leader} leader`,
    AS_ROOT,
    async (t) => {
      const old: VolumeNode = {
        ...(await (await released('test/worker/engine/transfer/nodes.js')).volumeNode(t)),
        serveTransfer: (await released('swarmd/node-rpc/serve-transfer.js')).serveTransfer,
      };
      const nodes = { old, new: await volumeNode(t) };
      const Copier: typeof NodeVolumeCopier =
        leader === 'current'
          ? NodeVolumeCopier
          : (await released('swarmd/node-rpc/volume-copier.js')).NodeVolumeCopier;
      const copier = new Copier({ ...accessTo(nodes), imagesOf: () => [] });
      const { mountpoint } = await old.volumes.create({ name: 'data' });
      plantTree(mountpoint);
      writeFileSync(join(mountpoint, 'table'), randomBytes(3 * MIB));

      for (const [fromNodeId, toNodeId] of [
        ['old', 'new'],
        ['new', 'old'],
      ] as const) {
        const transfer = { id: toNodeId, volume: 'data', fromNodeId, toNodeId, epoch: 1 };
        const source = nodes[fromNodeId].volumes.inspect('data').mountpoint;
        await copier.check(transfer, signal);
        for (const isFinal of [false, true]) {
          writeAt(join(source, 'table'), MIB, randomBytes(100));
          await copier.copy(transfer, { isFinal, signal, onProgress: () => {} });
        }
        await copier.install(transfer, signal);
        assert.deepEqual(
          snapshot(nodes[toNodeId].volumes.inspect('data').mountpoint),
          snapshot(source),
        );
      }
    },
  );
}
