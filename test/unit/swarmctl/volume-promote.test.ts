import type { VolumePromotion } from '../../../common/api/data/volume-promotion.ts';
import { testCases } from './cases.ts';
import { crashingSlot } from './slot-routes.ts';

const PROMOTE = ['volume', 'promote', 'data'];
const PATH = '/volume-promotions/data';
const plan: VolumePromotion = {
  ...{
    Phase: 'planned',
    Volumes: ['data', 'wal'],
    Slots: [],
    Warnings: [],
    Kept: [],
    Error: '',
  },
  ...{ From: { ID: 'n1', Name: 'a' }, To: { ID: 'n2', Name: 'b' } },
  ...{
    TakenAt: '2026-01-01T00:00:00Z',
    AgeSeconds: 95,
    Reason: 'volume data is on a, which is down',
  },
};
const PLAN = [
  'Volume data is on a, which is down.',
  'The standby copy of data, wal on b was taken at 2026-01-01T00:00:00Z.',
  'Promoting it loses all writes of the last 1m35s.',
];
const routes = (end: Partial<VolumePromotion>, planned: Partial<VolumePromotion> = {}) => ({
  [`GET ${PATH}/plan`]: { json: { ...plan, ...planned } },
  [`POST ${PATH}/start`]: { status: 202, json: { ...plan, Phase: 'checking' } },
  [`GET ${PATH}`]: { json: { ...plan, Phase: 'completed', ...end } },
});

testCases('volume promote', [
  {
    args: PROMOTE,
    stdin: 'y\n',
    routes: routes({}),
    asked: [`GET ${PATH}/plan`],
    code: 1,
    stdout: PLAN,
    stderr: /add --yes/,
  },
  {
    args: [...PROMOTE, '--yes'],
    routes: routes({}),
    sent: { [`POST ${PATH}/start`]: { NotBefore: plan.TakenAt } },
    stdout: [
      ...PLAN,
      'Promoted data, wal on b.',
      'Any copy on a is kept until you run: swarmctl volume rm a/data a/wal',
    ],
  },
  {
    args: [...PROMOTE, '-y'],
    routes: routes({ Slots: ['db.1'] }, { Warnings: ['node b is drained'] }),
    code: 1,
    stdout: /Promoted/,
    stderr: /b is drained.*cannot start yet/s,
  },
  {
    args: [...PROMOTE, '-y'],
    routes: { ...routes({ Slots: ['db.1'] }), ...crashingSlot() },
    code: 1,
    stdout: /\nstarting db\.1\n$/,
    stderr: /the data is in place, but db\.1 keeps failing/,
  },
  {
    args: PROMOTE,
    routes: routes({ Phase: 'failed', Error: 'node b is down' }, { Phase: 'promoting' }),
    code: 1,
    stderr: /the promotion failed: node b is down/,
  },
]);
