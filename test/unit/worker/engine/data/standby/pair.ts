import assert from 'node:assert/strict';
import { join } from 'node:path';
import { systemClock } from '../../../../../../common/async/clock.ts';
import type { SnapshotSource } from '../../../../../../common/data/backups/snapshot.ts';
import { NodeStandbyCopier } from '../../../../../../swarmd/node-rpc/data/standby-copier.ts';
import type { RunOperation } from '../../../../../../worker/engine/data/transfer/transfer-process.ts';
import { runInProcess } from '../transfer/doubles.ts';
import { accessTo, type NodeOptions, type VolumeNode, volumeNode } from '../transfer/nodes.ts';
import { type Cleanup, snapshot } from '../transfer/trees.ts';

export const { signal } = new AbortController();

export type Pair = Awaited<ReturnType<typeof standbyPair>>;
export type Fault = (frames: AsyncIterable<Buffer>) => AsyncIterable<Buffer>;

export const pathOn = (node: VolumeNode, volume: string, file = ''): string =>
  join(node.dir, volume, '_data', file);

/** Node a has the volumes `names`, and node b their standby copies. `options.dir` is b's. */
export async function standbyPair(t: Cleanup, names: readonly string[], options: NodeOptions = {}) {
  const { run = runInProcess } = options;
  /** For the next passes, one each. */
  const faults: (Fault | undefined)[] = [];
  const faulty: RunOperation = (name, args, io) => {
    const fault = name === 'receiveStandby' && faults.shift();
    return run(name, args, fault && io.input ? { ...io, input: fault(io.input) } : io);
  };
  const a = await volumeNode(t, systemClock, { run });
  const b = await volumeNode(t, systemClock, { ...options, run: faulty });
  for (const name of names) {
    await a.volumes.create({ name, labels: { tier: 'db' } });
    await a.volumes.stamps.use({ name, user: { service: 'db', slot: 1, isPinned: true } });
  }
  const copier = new NodeStandbyCopier(accessTo({ a, b }));
  const sources = (): SnapshotSource[] =>
    names.map((name) => {
      const { generation, id } = a.volumes.stampOf(name) ?? assert.fail();
      return { name, generation, dataId: id };
    });
  return {
    a,
    b,
    copier,
    faults,
    sources,
    sync(id: string, volumes = sources(), mayDefer = false) {
      const request = { id, volumes, maxPauseMs: 1, hooks: [] };
      return copier.sync(
        { snapshot: request, fromNodeId: 'a', toNodeId: 'b', takenAtMs: 1, mayDefer },
        { signal, onProgress: () => {} },
      );
    },
    promote(snapshotId: string, node = b) {
      const generations = Object.fromEntries(names.map((name) => [name, 5]));
      return new NodeStandbyCopier(accessTo({ b: node })).promote(
        { nodeId: 'b', volumes: names, snapshotId, generations },
        signal,
      );
    },
    trees: (node: VolumeNode) => names.map((name) => snapshot(pathOn(node, name))),
    standbyTrees: async () =>
      (await b.standbys.list()).map(({ dir }) => snapshot(join(b.dir, '.standby', dir, '_data'))),
  };
}

/** Ends the stream after `bytes`, and before its last frame in any case. */
export function cutAfter(bytes: number): Fault {
  return async function* (frames) {
    let left = bytes;
    for await (const chunk of frames) {
      if (chunk.includes('"op":"end"')) return;
      yield chunk.subarray(0, left);
      left -= chunk.length;
      if (left <= 0) return;
    }
  };
}
