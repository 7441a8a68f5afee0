import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type {
  ClusterSpec,
  Info,
  NodeObject,
  SwarmInfo,
  TaskObject,
} from '../../../../common/api/docker/objects.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { type Facts, parseFacts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import { isError } from '../../../../swarmctl/cluster/provision/plan/problem.ts';
import {
  extendHeartbeat,
  restoreHeartbeat,
} from '../../../../swarmctl/cluster/provision/upgrade/heartbeat.ts';
import {
  actionOf,
  type Member,
  upgradeProblems,
} from '../../../../swarmctl/cluster/provision/upgrade/plan.ts';
import { downgradeNotice } from '../../../../swarmctl/cluster/provision/upgrade/report.ts';
import {
  type ClusterDriver,
  rollOut,
} from '../../../../swarmctl/cluster/provision/upgrade/rollout.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { serviceOutcome } from '../outcome-fixture.ts';

const HEALTHY = {
  installed: 'installed 0.2.0',
  running: '0.2.0',
  registered: '0.2.0',
  level: 2,
  local: 'active',
  status: 'ready',
  reachability: 'reachable',
  freeKiB: 10_000_000,
  isLeader: false,
  isSkipped: false,
  isRestarting: false,
  hasContainer: true,
  hadCrash: false,
  desired: 'running',
};
type State = typeof HEALTHY;
/** By node name. Names that start with m are managers. */
type Changes = Record<string, Partial<State>>;
const UPGRADED = { installed: `installed ${VERSION}`, running: VERSION, registered: VERSION };
const DOWN = { status: 'down', reachability: 'unreachable' };

const swarmOf = (state: State) =>
  ({ NodeVersion: state.running, LocalNodeState: state.local }) as SwarmInfo;

function memberOf(name: string, changes: Partial<State> = {}): Member {
  const state = { ...HEALTHY, ...changes };
  const isManager = name.startsWith('m');
  const node = {
    ID: name,
    Spec: { Role: isManager ? 'manager' : 'worker' },
    Description: {
      Hostname: name,
      Engine: { EngineVersion: state.registered, FeatureLevel: state.level },
    },
    Status: { State: state.status },
    ...(isManager && {
      ManagerStatus: { Leader: state.isLeader, Reachability: state.reachability },
    }),
  } as NodeObject;
  const system = parseFacts(`package ${state.installed}\nhas systemd\ndisk /usr ${state.freeKiB}`);
  const facts = { ...system, name, info: { Swarm: swarmOf(state) } as Info } as Facts;
  return { node, facts, isSkipped: state.isSkipped };
}

const membersOf = (changes: Changes) =>
  ['a', 'm1', 'm2', 'm3'].map((name) => memberOf(name, changes[name]));

/** `effects` says what else changes with the upgrade of a node. */
async function roll(initial: Changes, effects: Record<string, Changes> = {}) {
  const clock = new VirtualClock();
  const world = { ...initial };
  const order: string[] = [];
  const stateOf = ({ node }: Member) => ({ ...HEALTHY, ...world[node.ID] });
  const task = (State: string, DesiredState: string) => {
    const Timestamp = new Date(clock.now()).toISOString();
    const Status = { State, Timestamp, ContainerStatus: { ContainerID: 'c' } };
    return { ID: State, ServiceID: 'web', DesiredState, Status } as TaskObject;
  };
  const driver: ClusterDriver = {
    nodes: async () => membersOf(world).map(({ node }) => node),
    tasks: async (member) => [
      task('running', stateOf(member).desired),
      ...(stateOf(member).hadCrash ? [task('failed', 'shutdown')] : []),
    ],
    outcomes: async () => [
      serviceOutcome('web', { hasCrashed: Object.values(world).some(({ hadCrash }) => hadCrash) }),
    ],
    daemon: async (member) => ({
      swarm: swarmOf(stateOf(member)),
      invocation: stateOf(member).isRestarting ? `${clock.now()}` : '',
      containers: new Map(stateOf(member).hasContainer ? [['c', 'web.1']] : []),
    }),
    async upgrade({ node: { ID } }) {
      order.push(ID);
      world[ID] = { ...world[ID], ...UPGRADED };
      for (const [name, changes] of Object.entries(effects[ID] ?? {}))
        world[name] = { ...world[name], ...changes };
    },
  };
  let isDone = false;
  const members = membersOf(initial);
  const result = rollOut({ clock, driver, members, timeoutMs: 10_000, report() {} }).finally(() => {
    isDone = true;
  });
  await clock.until(() => isDone, 100_000, 1_000);
  return { order: order.join(' '), halt: await result };
}

describe('the checks of cluster upgrade', () => {
  const cases: [string, Changes, RegExp][] = [
    ['pass a healthy cluster', {}, /^$/],
    ['refuse a downgrade', { a: { registered: '0.100.0', isSkipped: true } }, /^a: .* newer/],
    ['refuse the early build', { a: { registered: '0.1.0', level: 0 } }, /^a: the early build/],
    ['refuse a node that is down', { a: DOWN }, /^a: .* down$/],
    ['refuse an upgraded node that is down', { a: { ...UPGRADED, ...DOWN } }, /^a: .* down$/],
    ['pass a skipped worker', { a: { ...DOWN, isSkipped: true } }, /^$/],
    ['keep the quorum', { m3: { ...DOWN, isSkipped: true } }, /^m1: .*quorum.*\nm2: .*quorum.*$/],
    ['refuse a locked manager', { m1: { local: 'locked' } }, /^m1: .* locked$/],
    [
      'pass a manager that a run left locked',
      { m1: { ...UPGRADED, ...DOWN, local: 'locked' } },
      /^$/,
    ],
    ['refuse a tarball installation', { a: { installed: '' } }, /^a: .* Debian package/],
    ['refuse a full disk', { a: { freeKiB: 1024 } }, /^a: only 1MiB/],
  ];
  for (const [title, changes, expected] of cases) {
    test(title, () => {
      const errors = [...upgradeProblems(membersOf(changes))].filter(isError);
      assert.match(errors.map(({ machine, text }) => `${machine}: ${text}`).join('\n'), expected);
    });
  }

  test('say when the downgrade in place ends', () => {
    const notice = (level: number, takesBackup = true) =>
      downgradeNotice([memberOf('m1', { level, registered: `0.${level}.0` })], takesBackup) ?? '';
    assert.match(notice(3), /to 0.3.0 in place only until the last manager is upgraded/);
    assert.match(notice(4), /until the cluster uses a feature that 0.4.0 lacks.\n.*the backup/);
    assert.match(notice(4, false), /which this run does not take/);
    assert.equal(downgradeNotice([memberOf('m1', UPGRADED), memberOf('a')], false), undefined);
  });

  test('find what an interrupted run left to do', () => {
    const states = [
      { ...UPGRADED, installed: `half-configured ${VERSION}` },
      { installed: UPGRADED.installed },
      UPGRADED,
    ];
    assert.deepEqual(
      states.map((state) => actionOf(memberOf('a', state))),
      ['upgrade', 'resume', 'none'],
    );
  });
});

describe('the rollout of cluster upgrade', () => {
  test('takes the leader last among the managers, also after an election', async () => {
    const initial = { m1: { isLeader: true } };
    assert.deepEqual(await roll(initial), { order: 'm2 m3 m1 a', halt: undefined });
    const election = { m2: { m1: { isLeader: false }, m3: { isLeader: true } } };
    assert.equal((await roll(initial, election)).order, 'm2 m1 m3 a');
  });

  const faults: [Partial<State>, RegExp][] = [
    [{ running: '0.2.0' }, /old daemon/],
    [{ registered: '0.2.0' }, /not registered/],
    [{ local: 'locked' }, /locked/],
    [{ status: 'down' }, /down/],
    [{ reachability: 'unreachable' }, /unreachable/],
    [{ isRestarting: true }, /keeps restarting/],
    [{ hasContainer: false }, /1 task stopped: web.1/],
    [{ desired: 'shutdown' }, /1 task stopped: web.1/],
  ];
  for (const [fault, reason] of faults) {
    test(`stops at a node that returns with ${JSON.stringify(fault)}`, async () => {
      const { order, halt } = await roll({}, { m2: { m2: fault } });
      assert.deepEqual([order, halt?.failed?.node.ID, halt?.untouched.length], ['m1 m2', 'm2', 2]);
      assert.match(halt?.reason ?? '', reason);
    });
  }

  test('ignores a task that was scaled away or was crashing before', async () => {
    const effects = { m1: { m1: { desired: 'remove' } }, a: { a: { hasContainer: false } } };
    assert.equal((await roll({ a: { hadCrash: true } }, effects)).halt, undefined);
  });

  test('restarts no further node once another has failed, even a skipped manager', async () => {
    assert.equal((await roll({}, { m1: { a: DOWN } })).order, 'm1');
    const { order, halt } = await roll({ m3: { isSkipped: true } }, { m1: { m3: DOWN } });
    assert.equal(order, 'm1');
    assert.match(halt?.reason ?? '', /quorum/);
  });

  test('starts with the node at which an earlier run stopped', async () => {
    assert.equal((await roll({ m3: { ...UPGRADED, ...DOWN, local: 'error' } })).order, 'm3');
  });
});

test('an upgrade restores the heartbeat period, unless a user has changed it', () => {
  const Labels: ClusterSpec['Labels'] = { team: 'ops' };
  const spec = { Labels, Dispatcher: { HeartbeatPeriod: 2e9 } } as ClusterSpec;
  const extended = extendHeartbeat(spec) as ClusterSpec;
  assert.equal(extended.Dispatcher.HeartbeatPeriod, 30e9);
  assert.equal(extendHeartbeat(extended), undefined);
  assert.deepEqual(restoreHeartbeat(extended), spec);
  assert.equal(restoreHeartbeat(spec), undefined);
  const Dispatcher = { HeartbeatPeriod: 7e9 };
  assert.deepEqual(restoreHeartbeat({ ...extended, Dispatcher }), { Labels, Dispatcher });
});
