import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import type { VolumeCopier } from '../../../../manager/data/operations/sources/move/copier.ts';
import { VolumeMover } from '../../../../manager/data/operations/sources/move/mover.ts';
import { claimVolume } from '../../../../manager/model/volumes/claims.ts';
import { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../../../proto/gen/swarm/types.ts';
import { clusterEvents } from '../../../../swarmd/api/events/cluster-events.ts';
import { runnerOf } from '../../../support/run-controller.ts';
import { hangs } from '../../manager/data/records/move-bench.ts';
import { apiBench, NODE_ID } from './bench.ts';

/** `host1` has the volume `data`, and `other` is a second node. */
async function benchWith(t: TestContext, steps: Partial<VolumeCopier>) {
  const bench = await apiBench();
  const { store, clock } = bench.control.context;
  const other = Node.fromPartial({
    id: 'other',
    role: NodeRole.WORKER,
    spec: {},
    description: { hostname: 'other' },
    status: { state: NodeState.READY },
  });
  await store.update((tx) => tx.create('node', other));
  await store.update((tx) =>
    claimVolume(tx, { volume: 'data', nodeId: NODE_ID }, [{ service: 'db', slot: 1 }]),
  );
  const done = async () => undefined;
  const volumeCopier = { check: done, copy: done, install: done, discard: done, ...steps };
  const mover = runnerOf(VolumeMover, { store, clock, logger: silentLogger, volumeCopier });
  await mover.start();
  t.after(() => mover.stop());
  const create = (Volume: string, To = 'other') =>
    bench.call('POST', '/volume-moves/create', { Volume, To });
  return { ...bench, store, create };
}

test('a move is created once, listed, cancelled, and reported as events', async (t) => {
  const { call, create, store } = await benchWith(t, { copy: hangs });
  const phases: string[] = [];
  store.subscribe((commit) => {
    for (const { id, attributes } of clusterEvents(commit, 0))
      phases.push(`${id} ${attributes['phase']}`);
  });
  const { status, json } = await create('data');
  assert.deepEqual([status, json.Volumes, json.From.Name], [201, ['data'], 'host1']);
  assert.equal((await create('host1/data')).json.ID, json.ID);
  assert.equal((await call('GET', '/volume-moves')).json.length, 1);
  await call('POST', `/volume-moves/${json.ID}/cancel`);
  assert.equal((await call('GET', `/volume-moves/${json.ID}`)).json.Phase, 'cancelled');
  assert.deepEqual(phases, ['data checking', 'data queued', 'data copying', 'data cancelled']);
});

test('bad requests are refused, and a volume on its target is left alone', async (t) => {
  const check = () => Promise.reject(new SwarmError('SWM_RESOURCE_EXHAUSTED', 'no disk space'));
  const { create } = await benchWith(t, { check });
  const cases = [
    ['data', 'other', 400, /no disk space/],
    ['data', '', 400, /requires a target node/],
    ['host1/', 'other', 400, /invalid volume name/],
    ['host1/..', 'other', 400, /invalid volume name/],
    [`host1/${'x'.repeat(300)}`, 'other', 400, /over the limit/],
    ['data', 'nowhere', 404, /node nowhere not found/],
    ['unclaimed', 'other', 404, /no service has a claim/],
    ['data', 'host1', 304, /^$/],
  ] as const;
  for (const [volume, to, status, text] of cases) {
    const answer = await create(volume, to);
    assert.equal(answer.status, status, answer.text);
    assert.match(answer.text, text);
  }
});

test('a host name means the node that is up, after a machine joined again', async (t) => {
  const { create, store } = await benchWith(t, { copy: hangs });
  await store.update((tx) => {
    for (const [id, state] of [
      ['old', NodeState.DOWN],
      ['new', NodeState.READY],
    ] as const) {
      tx.create(
        'node',
        Node.fromPartial({ id, description: { hostname: 'w' }, status: { state } }),
      );
    }
  });
  assert.equal((await create('data', 'w')).json.To?.ID, 'new');
});
