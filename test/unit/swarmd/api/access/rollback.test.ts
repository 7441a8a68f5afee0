import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setLevel } from '../bench.ts';
import { CANARY, serviceSpec, user, world } from './world.ts';

type Parts = readonly [container: object, task?: object];

const PRIVILEGED = { Labels: { 'swarm.container.privileged': 'true' } };
const bind = (fields: object = {}): Parts => [
  { Mounts: [{ Type: 'bind', Source: '/canary', Target: '/d', ...fields }] },
];
const volume = (fields: object): Parts => [
  { Mounts: [{ Type: 'volume', Source: 'a_remote', Target: '/d', ...fields }] },
];
const remote = (Options: object, ReadOnly = false): Parts =>
  volume({ ReadOnly, VolumeOptions: { DriverConfig: { Name: 'local', Options } } });
const syslog = (host: string, more: object = {}): Parts => [
  {},
  {
    LogDriver: {
      Name: 'syslog',
      Options: { 'syslog-address': `udp://${host}.invalid:514`, ...more },
    },
  },
];
const seccomp = (defaultAction: string): Parts => [
  { Privileges: { Seccomp: { Mode: 'custom', Profile: btoa(JSON.stringify({ defaultAction })) } } },
];
const rtprio = (Hard: number): Parts => [{ Ulimits: [{ Name: 'rtprio', Soft: 1, Hard }] }];
const NFS = { type: 'nfs', device: `:/${CANARY}` };

const CASES: Record<string, [fits: boolean, earlier: Parts, current: Parts]> = {
  'another image': [true, [{ ...PRIVILEGED, Image: 'old' }], [PRIVILEGED]],
  'a read-only bind': [true, bind({ ReadOnly: true }), bind()],
  'default bind options': [true, bind({ BindOptions: {}, Target: '/e' }), bind()],
  'reordered driver options': [true, remote({ o: 'ro', ...NFS }), remote({ ...NFS, o: 'ro' })],
  'another log tag': [true, syslog('a', { tag: 'old' }), syslog('a')],
  'a respelled capability': [
    true,
    [{ CapabilityAdd: ['sys_time'] }],
    [{ CapabilityAdd: ['CAP_SYS_TIME'] }],
  ],
  'a writable bind': [false, bind(), bind({ ReadOnly: true })],
  'mount propagation': [false, bind({ BindOptions: { Propagation: 'rshared' } }), bind()],
  'a writable remote volume': [false, remote(NFS), remote(NFS, true)],
  'another export': [false, remote(NFS), remote({ ...NFS, device: ':/other' })],
  'fewer driver options': [false, remote(NFS), remote({ ...NFS, o: 'ro' })],
  'another log address': [false, syslog(CANARY), syslog('other')],
  'another seccomp profile': [false, seccomp('SCMP_ACT_ALLOW'), seccomp('SCMP_ACT_ERRNO')],
  'a dropped capability': [
    false,
    [{ CapabilityAdd: ['ALL'] }],
    [{ CapabilityAdd: ['ALL'], CapabilityDrop: ['CAP_SYS_TIME'] }],
  ],
  'a higher ulimit': [false, rtprio(9), rtprio(1)],
  'a lower OOM score': [false, [{ OomScoreAdj: -900 }], [{ OomScoreAdj: -1 }]],
};

test('a service rollback must fit the current privileges, values included', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  const read = async () => (await manager.call('GET', '/services/a_agent')).json;
  const update = async () => `/services/a_agent/update?version=${(await read()).Version.Index}`;
  actAs(user('operator'));
  const wrong: string[] = [];
  for (const [title, [fits, earlier, current]] of Object.entries(CASES)) {
    const spec = serviceSpec('a', 'agent', ...current);
    await root('/services/create', serviceSpec('a', 'agent', ...earlier));
    await root(await update(), spec);
    const before = await read();
    const { status, text } = await send(
      'node',
      'POST',
      `${await update()}&rollback=previous`,
      spec,
    );
    if (status !== (fits ? 200 : 403) || text.includes(CANARY)) wrong.push(`${title}: ${text}`);
    else assert.deepEqual((await read()).Spec, fits ? before.PreviousSpec : before.Spec, title);
    if (status === 403) assert.match(JSON.parse(text).message, /^permission denied: ann/);
    await manager.call('DELETE', '/services/a_agent');
  }
  assert.deepEqual(wrong, []);
});

test('a stack rollback does not move a privilege to another container', async (t) => {
  const { actAs, root, send } = await world(t);
  const deploy = (main: object, ...PreStart: object[]) => {
    const Services = [{ Key: 'web', Spec: serviceSpec('a', 'web', main), PreStart }];
    return root('/stacks/a/deploy', { Force: true, Spec: { Services } });
  };
  await deploy(PRIVILEGED);
  await deploy({}, {}, PRIVILEGED);
  await deploy({ Image: 'old' }, PRIVILEGED);
  await deploy({}, PRIVILEGED);
  actAs(user('operator'));
  for (const DryRun of [true, false]) {
    const rollBack = (Revision: number) =>
      send('node', 'POST', '/stacks/a/rollback', { Revision, DryRun });
    assert.match((await rollBack(1)).text, /denied.*a_web: it has the option privileged=true/);
    assert.match((await rollBack(2)).text, /denied.*pre-start step 2: it has the option/);
    assert.equal((await rollBack(3)).status, 200);
  }
});

test('skipping the response check needs the deploy right, even with an unchanged spec', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  await root('/services/create', serviceSpec('a', 'site', { Env: [] }));
  const { Version, Spec } = (await manager.call('GET', '/services/a_site')).json;
  const path = `/services/a_site/update?version=${Version.Index}`;
  actAs(user('operator'));
  const skip = () => send('node', 'POST', `${path}&skipResponseCheck=1`, Spec);
  assert.match((await skip()).text, /requires feature level 5/);
  await setLevel(manager, 5);
  const refused = await skip();
  assert.equal(refused.status, 403);
  assert.match(refused.text, /skip the response check of service a_site/);
  assert.equal((await send('node', 'POST', path, Spec)).status, 200);
});
