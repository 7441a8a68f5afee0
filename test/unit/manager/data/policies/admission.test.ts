import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { encodeCaller } from '../../../../../manager/admission/origin.ts';
import { shareVolume } from '../../../../../manager/model/volumes/ownership.ts';
import {
  BIND,
  deployOf,
  type MountInit,
  NFS,
  type ServiceInit,
  service,
} from '../../stacks/models.ts';
import { protectionBench, volume } from './fixture.ts';

const STANDBY = { standby: '1m' };
const GLOBAL = { spec: { mode: { $case: 'global', global: {} } } } as const;
const mounting = (...mounts: MountInit[]) => ({ mounts });
const data = (settings: Record<string, string>) => mounting(volume('data', settings));

const REFUSED: readonly [RegExp, ...ServiceInit[]][] = [
  [/backup target nope not found/, data({ backup: 'nope' })],
  [/invalid standby interval "60"/, data({ standby: '60' })],
  [/over the limit/, data({ 'snapshot.max-pause': '1h' })],
  [/unknown label swarm.volume.backup.shedule/, data({ 'backup.shedule': '@daily' })],
  [/requires a target/, data({ 'backup.schedule': '@daily' })],
  [/matches no date/, data({ backup: 'far', 'backup.schedule': '0 0 30 2 *' })],
  [/keeps no backup/, data({ backup: 'far', 'backup.keep': 'daily=0' })],
  [/invalid retention rule "7"/, data({ backup: 'far', 'backup.keep': '7' })],
  [/invalid before hook/, data({ 'snapshot.before': '["sync"' })],
  [/cannot have the label/, data({ 'snapshot.before': 'sync', 'snapshot.service': 'other' })],
  [
    /belongs on a mount/,
    { spec: { annotations: { name: 'app_s0', labels: { 'swarm.volume.standby': '1m' } } } },
  ],
  [/has a driver or driver options/, mounting(volume('nfs', STANDBY, NFS))],
  [/separate copy of it on each of its nodes/, { ...data(STANDBY), replicas: 2 }],
  [/separate copy of it on each of its nodes/, { ...data(STANDBY), ...GLOBAL, replicas: 1 }],
  [/is not pinned/, data({ ...STANDBY, policy: 'prefer' })],
  [/is not pinned/, mounting(volume('v{{.Task.ID}}', STANDBY))],
  [
    /conflicting may-shrink settings/,
    data({ 'snapshot.may-shrink': 'true' }),
    data({ 'snapshot.may-shrink': 'false' }),
  ],
  [/conflicting standby intervals/, data(STANDBY), data({ standby: '2m' })],
  [
    /conflicting snapshot hooks/,
    data({ 'snapshot.before': 'sync' }),
    data({ 'snapshot.before': 'sync' }),
  ],
  [
    /conflicting backup policies/,
    data({ backup: 'far' }),
    mounting(volume('data'), volume('wal', { backup: 'near' })),
  ],
  [
    /over the limit of 32/,
    mounting(...Array.from({ length: 33 }, (_, i) => volume(`v${i}`, STANDBY))),
  ],
  [/over the limit of 2000/, { ...mounting(volume('v{{.Task.Slot}}', STANDBY)), replicas: 2_001 }],
];

test('a declaration that cannot work is refused, and a partial one warns', async (t) => {
  const bench = await protectionBench(t);
  const plan = (...inits: ServiceInit[]) =>
    bench.submit(
      inits.map((init, i) => service(`s${i}`, init)),
      { options: { dryRun: true } },
    );
  for (const [reason, ...inits] of REFUSED)
    await assert.rejects(plan(...inits), reason, `${reason}`);
  const { warnings } = await plan(mounting(volume('v', { backup: 'far', stanby: '1m' }), BIND));
  assert.match(
    warnings.join(),
    /did you mean swarm.volume.standby.*has no schedule.*leave out bind source/,
  );
});

test('volume update refuses what cannot work', async (t) => {
  const bench = await protectionBench(t);
  await bench.deploy([
    service('a', data({})),
    service('b', data({})),
    service('c', { volume: 'each', replicas: 1, ...GLOBAL }),
  ]);
  const hook = { 'snapshot.after': 'sync' };
  await assert.rejects(bench.assign('nope', STANDBY), /no node has reported/);
  await assert.rejects(bench.assign('/srv', STANDBY), /invalid volume name/);
  await assert.rejects(bench.assign('each', STANDBY), /on each of its nodes/);
  await assert.rejects(bench.assign('data', { backup: 'nope' }), /target nope not found/);
  await assert.rejects(bench.assign('data', STANDBY, 'standby'), /both set and removed/);
  await assert.rejects(bench.assign('data', hook), /no single writer/);
  await assert.rejects(
    bench.assign('data', { ...hook, 'snapshot.service': 'app_c' }),
    /does not mount/,
  );
  assert.deepEqual(await bench.policies(), []);
});

test("a deployer's policy covers no volume of another owner, even a shared one", async (t) => {
  const bench = await protectionBench(t);
  const { plane } = bench;
  const origin = {
    caller: encodeCaller({ Name: 'ci', Role: 'deployer', Via: 'token', Stacks: ['app'] }),
  };
  const deploy = (...inits: ServiceInit[]) =>
    plane.during(
      plane.control.deployStack(deployOf(inits.map((init, i) => service(`s${i}`, init))), origin),
    );
  const annotations = { name: 'blog_db', labels: { [STACK_LABEL]: 'blog' } };
  await plane.during(
    plane.control.createService(
      service('x', { volume: 'blog_data', networks: [], spec: { annotations } }),
    ),
  );
  await bench.store.update((tx) => shareVolume(tx, 'blog_data', ['app']));
  const own = volume('app_data', STANDBY);
  const refusal = /only an admin can set a policy for volume blog_data/;
  await assert.rejects(deploy(mounting(volume('blog_data', STANDBY))), refusal);
  await assert.rejects(deploy(mounting(own, volume('blog_data'))), refusal);
  await assert.rejects(
    deploy(mounting(own), mounting(volume('app_data'), volume('blog_data'))),
    refusal,
  );
  const foreign = mounting(volume('blog_data', { backup: 'far' }));
  await assert.rejects(deploy({ ...foreign, ...GLOBAL, replicas: 1 }), refusal);
  for (const standby of ['2m', '1m']) {
    await deploy(
      mounting(
        volume('app_data', { standby }),
        volume('', {}, { target: '/anon' }),
        volume('blog_data', { policy: 'prefer' }),
      ),
    );
    await bench.settle();
  }
  assert.match((await bench.policies()).join(), /^app_data 60,app_s0\S+ 60$/);
  const update = { volume: 'app_data', labels: {}, remove: ['backup'] };
  await assert.rejects(plane.control.updateVolumePolicies(update, origin), {
    code: 'SWM_PERMISSION_DENIED',
  });
});

test('a global service declares a backup policy for its volumes, and ends it', async (t) => {
  const bench = await protectionBench(t);
  const deploy = (settings: Record<string, string>) =>
    bench.deploy([
      service('c', {
        ...mounting(volume('each', settings), volume('wal')),
        ...GLOBAL,
        replicas: 1,
      }),
    ]);
  await deploy({ backup: 'far' });
  assert.deepEqual(await bench.policies(), ['each far', 'wal far']);
  await deploy({});
  assert.deepEqual(await bench.policies(), []);
});
