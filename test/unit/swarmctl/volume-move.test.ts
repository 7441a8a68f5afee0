import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VolumeMoveObject } from '../../../common/api/data/volume-move.ts';
import { moveStatus } from '../../../swarmctl/output/move-progress.ts';
import { testCases } from './cases.ts';
import { crashingSlot } from './slot-routes.ts';

const MOVE = ['volume', 'move', 'data', '--to', 'b'];
const Progress = { Pass: 1, Volume: 'data', Bytes: 25e5, TotalBytes: 1e7, Files: 1, TotalFiles: 4 };
const copying: VolumeMoveObject = {
  ...{ ID: 'm1', CreatedAt: '2026-01-01T00:00:00Z', UpdatedAt: '2026-01-01T00:00:00Z' },
  ...{ From: { ID: 'n1', Name: 'a' }, To: { ID: 'n2', Name: 'b' } },
  ...{ Volumes: ['data'], Slots: [], Phase: 'copying', Progress, NeedsCleanup: false },
};
const begins = { 'POST /volume-moves/create': { status: 201, json: copying } };
const BEGUN = 'Moving data from a to b. The move continues if you press Ctrl-C.';
const copies = (...names: string[]) => ({
  'GET /volumes': { json: { Volumes: names.map((Name) => ({ Name })) } },
});

testCases('volume move', [
  {
    args: MOVE,
    routes: {
      ...begins,
      'GET /volume-moves/m1': { json: { ...copying, Phase: 'completed', Slots: ['db.1'] } },
    },
    stdout: [
      BEGUN,
      'Tasks that use the data stop for the final pass, and their requests fail meanwhile.',
      'copying, pass 1: 20% of 10MB',
      'Moved data to b; starting db.1.',
      'a keeps the old copy. To remove it: swarmctl volume rm a/data',
    ],
  },
  {
    args: [...MOVE, '-q'],
    routes: {
      ...begins,
      'GET /volume-moves/m1': { json: { ...copying, Phase: 'failed', Error: 'node b is down' } },
    },
    code: 1,
    stderr: /the move failed: node b is down\nThe data stays on a\./,
  },
  {
    args: [...MOVE, '--quiet'],
    routes: {
      ...begins,
      ...crashingSlot(),
      'GET /volume-moves/m1': { json: { ...copying, Phase: 'completed', Slots: ['db.1'] } },
    },
    code: 1,
    stderr: /the data is moved, but db\.1 keeps failing: exit 3/,
  },
  { args: [...MOVE, '--detach'], routes: begins, stdout: ['m1'] },
  {
    args: MOVE,
    routes: { 'POST /volume-moves/create': { status: 304 } },
    stdout: ['Volume data is already on b.'],
  },
  {
    args: ['volume', 'move', 'a/data', '--to', 'b'],
    routes: {
      'GET /volume-moves': { json: [{ ...copying, Phase: 'completed' }] },
      ...copies('a/data', 'b/data'),
    },
    stdout: ['Volume data is already on b.'],
  },
  {
    args: MOVE,
    routes: { 'GET /volume-moves': { json: [] }, ...copies('a/data', 'c/data', 'a/other') },
    code: 1,
    stderr: /volume data is on 2 nodes: specify a\/data or c\/data/,
  },
  {
    args: ['volume', 'move', '--cancel', 'data'],
    routes: {
      'GET /volume-moves': { json: [copying] },
      'POST /volume-moves/m1/cancel': { json: {} },
    },
    stdout: ['Cancelled the move of data. The data stays on a.'],
  },
  {
    args: ['volume', 'move', '-d', 'data'],
    routes: begins,
    sent: { 'POST /volume-moves/create': { Volume: 'data' } },
    stdout: ['m1'],
  },
]);

test('a terminal gets a progress bar', () => {
  const line = 'copying, pass 1: [======>                 ] 2.5MB/10MB 1/4 files';
  assert.equal(moveStatus(copying, true), line);
});
