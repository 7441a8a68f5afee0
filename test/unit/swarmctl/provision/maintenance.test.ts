import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { DrainStep } from '../../../../common/api/cluster/maintenance.ts';
import type { VolumeCopyObject } from '../../../../common/api/data/cluster-volumes.ts';
import type {
  ClusterSpec,
  NodeObject,
  ServiceObject,
  TaskObject,
} from '../../../../common/api/docker/objects.ts';
import type { Finding } from '../../../../common/api/health/findings.ts';
import { parseDestination } from '../../../../swarmctl/client/ssh/destination.ts';
import type { Facts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import { keptVolumeWarnings } from '../../../../swarmctl/cluster/provision/maintenance/contents.ts';
import { contextsAt } from '../../../../swarmctl/cluster/provision/maintenance/contexts.ts';
import { planDestroy } from '../../../../swarmctl/cluster/provision/maintenance/destroy-plan.ts';
import {
  type Host,
  hostOf,
  type Inspection,
  nodeNamed,
} from '../../../../swarmctl/cluster/provision/maintenance/hosts.ts';
import {
  readJournal,
  withJournal,
} from '../../../../swarmctl/cluster/provision/maintenance/reboot-journal.ts';
import {
  planReboot,
  type RebootSurvey,
} from '../../../../swarmctl/cluster/provision/maintenance/reboot-plan.ts';
import {
  planRemoval,
  type RemovalOptions,
  type RemovalSurvey,
} from '../../../../swarmctl/cluster/provision/maintenance/remove-plan.ts';
import {
  newFaults,
  serviceFaults,
  unrelatedFaults,
} from '../../../../swarmctl/cluster/provision/maintenance/services.ts';
import { error, type Problem } from '../../../../swarmctl/cluster/provision/plan/problem.ts';
import { newContext } from '../../../../swarmctl/contexts/store.ts';
import { serviceOutcome } from '../outcome-fixture.ts';
import { clusterOf, fresh, installed, node } from './machines.ts';

/** One word for each of vm1, vm2 and so on: a role, and then any of `+dead`, `+left`, `+no-ssh`. */
function world(description: string) {
  const [nodes, inspected, failures]: [NodeObject[], Facts[], Problem[]] = [[], [], []];
  for (const [index, word] of description.split(' ').entries()) {
    const [role = '', fault] = word.split('+');
    const facts = installed(fresh(index + 1, 'has daemon-at-boot'), fault ? 'inactive' : 'active');
    const isDown = fault === 'dead' || fault === 'left';
    const Reachability = isDown ? 'unreachable' : 'reachable';
    nodes.push({
      ...node(facts, 'worker'),
      Spec: { Role: role === 'worker' ? role : 'manager', Availability: 'active', Labels: {} },
      Status: { State: isDown ? 'down' : 'ready', Addr: '' },
      ...(role !== 'worker' && {
        ManagerStatus: { Leader: role === 'leader', Reachability, Addr: '' },
      }),
    });
    Object.assign(facts.info?.Swarm ?? {}, { ControlAvailable: role !== 'worker' && !fault });
    if (fault && fault !== 'left') failures.push(error(facts.name, 'unreachable over SSH'));
    else inspected.push(facts);
  }
  const inventory = new Map(nodes.map(({ ID }) => [ID, parseDestination(ID.slice(3))]));
  const inspection: Inspection = { inventory, inspected, failures };
  return { nodes, inspection, hosts: nodes.map((one) => hostOf(one, inspection)) };
}

const textOf = (problems: readonly Problem[]) =>
  problems.map((one) => `${one.severity} ${one.machine}: ${one.text}. ${one.remedy}`).join('\n');
const step = (
  Name: string,
  Action: DrainStep['Action'],
  State: DrainStep['State'] = 'waiting',
) => ({ Name, Action, State, Message: 'reason' });
const copy = (Name: string, on: string, fields: object): VolumeCopyObject => ({
  ...{ Name, Node: { ID: `id-${on}`, Name: on }, Owners: [], State: 'owned' },
  ...fields,
});
const service = (Name: string, RunningTasks = 1, DesiredTasks = 1) =>
  ({ ID: Name, Spec: { Name }, ServiceStatus: { RunningTasks, DesiredTasks } }) as ServiceObject;
const task = (ServiceID: string, Slot: number, on: string) =>
  ({ ServiceID, Slot, NodeID: `id-${on}`, Status: { State: 'running' } }) as TaskObject;

describe('naming a machine', () => {
  test('a node has an ID, a hostname and a destination', () => {
    const { nodes } = world('leader worker');
    const inventory = new Map([['id-vm2', parseDestination('admin@example.com:2222')]]);
    for (const word of ['id-vm2', 'vm2', 'admin@example.com:2222', 'example.com:2222'])
      assert.equal(nodeNamed(word, nodes, inventory), nodes[1], word);
    assert.equal(nodeNamed('example.com', nodes, inventory), undefined);
    const twins = [...nodes, { ...(nodes[1] as NodeObject), ID: 'old' }];
    assert.throws(() => nodeNamed('vm2', twins, inventory), /Use an ID: id-vm2 \(ready\), old/);
  });

  test('a machine that is another node or host by now is not touched', () => {
    const { nodes, inspection } = world('leader worker+left');
    const stateWith = (facts: Facts) =>
      hostOf(nodes[1] as NodeObject, { ...inspection, inspected: [{ ...facts, name: 'vm2' }] })
        .state;
    assert.equal(stateWith(installed(fresh(2))), 'left');
    assert.equal(stateWith(installed(fresh(9))), 'replaced');
    assert.equal(stateWith(installed(fresh(9, 'hostname vm2'), 'active')), 'replaced');
  });

  test('contexts match by host and port', () => {
    const hosts = ['ssh://admin@vm1', 'ssh://root@vm1:2222', 'tcp://vm1:2376', 'ssh://vm2'];
    const contexts = hosts.map((host) => newContext(host, host));
    assert.deepEqual(contextsAt(contexts, [parseDestination('root@vm1')]), contexts.slice(0, 1));
  });
});

describe('the plan of a removal', () => {
  /** Removes vm1. */
  function plan(
    description: string,
    survey: Partial<RemovalSurvey> = {},
    options: RemovalOptions = {},
  ) {
    const { hosts } = world(description);
    const result = planRemoval(
      {
        ...{ target: hosts[0] as Host, hosts, drain: [], copies: [], services: ['db'] },
        ...{ soleGlobals: [], entryNodeIds: [], routedHosts: [], contents: undefined, images: [] },
        ...survey,
      },
      options,
    );
    return { ...result, text: textOf(result.problems) };
  }

  test('the steps follow from what is left to do', () => {
    const steps = (description: string, options = {}) =>
      plan(description, {}, options).steps.join(' ');
    assert.equal(steps('leader manager manager'), 'drain demote leave remove');
    assert.equal(steps('worker leader'), 'drain leave remove');
    assert.equal(steps('worker+left leader', { deleteVolumes: true }), 'delete-volumes remove');
    assert.equal(steps('manager+dead leader manager'), 'demote remove');
  });

  test('the quorum is kept', () => {
    assert.match(plan('leader').text, /^error vm1: this is the last node.*cluster destroy/);
    assert.match(plan('leader worker+dead worker').text, /^error .*last manager.*promote vm3/);
    assert.match(plan('leader manager manager+dead').text, /^error .*quorum.*cluster remove vm3/);
    assert.match(plan('leader manager+no-ssh').text, /^error .*no other manager can be reached/);
    assert.match(plan('leader manager manager worker').text, /^warning : 2 managers.*promote vm4/);
    assert.doesNotMatch(plan('manager+dead leader manager').text, /error/);
    assert.equal(plan('leader manager+dead manager manager').successor?.name, 'vm3');
  });

  test('a machine that cannot be reached', () => {
    assert.match(plan('worker+no-ssh leader').text, /^error vm1: the node is up.*--force/);
    assert.match(plan('worker+no-ssh leader', {}, { force: true }).text, /^warning /);
    assert.match(plan('worker+dead leader').text, /^warning .*If it comes back/);
    assert.match(plan('worker+dead leader', {}, { deleteVolumes: true }).text, /^error .*deleted/);
  });

  test('the last entry node that is up stays', () => {
    const entryNodeIds = ['id-vm1', 'id-vm3'];
    assert.match(plan('worker leader worker+dead', { entryNodeIds }).text, /^error .*last entry/);
    assert.equal(plan('worker leader worker', { entryNodeIds }).text, '');
  });

  test('only --abandon-data strands data, and only --force stops tasks', () => {
    const data = { drain: [step('db.1', 'stay', 'blocked')] };
    assert.match(plan('worker leader', data, { force: true }).text, /^error .*--abandon-data/);
    assert.match(plan('worker leader', data, { abandonData: true }).text, /^warning .*stays/);
    const tasks = { drain: [step('web.1', 'start-first', 'blocked')] };
    assert.match(plan('worker leader', tasks, { abandonData: true }).text, /^error .*--force/);
    assert.match(plan('worker leader', tasks, { force: true }).text, /^warning .*web.1 stops/);
  });

  test("a dead node's data, and the standby copy of a lost home, are stranded", () => {
    const fields = (standby: string) => ({
      ...{ Owners: ['db.1'], State: 'unreachable' },
      Protection: { Standby: { Copy: { Node: standby } } },
    });
    const home = { copies: [copy('data', 'vm1', fields('vm2'))] };
    assert.match(plan('worker+dead leader', home).text, /error .*data of db.*volume promote data/);
    assert.doesNotMatch(plan('worker+dead leader', { ...home, services: [] }).text, /error/);
    const standby = { copies: [copy('data', 'vm3', fields('vm1'))] };
    assert.match(
      plan('worker leader worker+dead', standby).text,
      /^error .*last copy of volume data/,
    );
  });

  test('a global service that runs nowhere else has its only task and data here', () => {
    const own = copy('data', 'vm1', { State: 'unclaimed', Users: ['db'] });
    const survey = { drain: [step('db', 'stop')], copies: [own], soleGlobals: ['db'] };
    assert.match(plan('worker leader', survey).text, /^error .*--force.*\nerror .*--abandon-data/);
    const copies = [own, copy('data', 'vm2', {})];
    assert.equal(plan('worker leader', { ...survey, copies, soleGlobals: [] }).text, '');
  });

  test('a replaced copy is told from the live one', () => {
    const copies = [
      copy('data.replaced-1', 'vm1', { KeptCopyOf: 'data' }),
      copy('data', 'vm2', { Home: 'vm2' }),
    ];
    assert.deepEqual(plan('worker leader', { copies }).leftovers, [
      ['volume data.replaced-1', 'kept: a replaced copy of data; the live copy is on vm2'],
    ]);
  });

  test('everything that stays is named', () => {
    const survey = {
      drain: [step('volume data', 'move-volume')],
      copies: [
        copy('data', 'vm1', { Owners: ['db.1'] }),
        copy('/srv', 'vm1', {}),
        copy('other', 'vm2', { Protection: { Standby: { Copy: { Node: 'vm1' } } } }),
      ],
      contents: {
        volumes: ['data', 'old', 'own'].map((Name) => ({ Name, Mountpoint: '' })),
        containers: [{ name: 'solo', volumes: ['own'] }],
        standbyDirectory: '/standby',
      },
      images: [
        { name: 'job:1', services: ['job'] },
        { name: 'test:1', services: [] },
      ],
    };
    const { leftovers, steps } = plan('worker leader', survey, { deleteVolumes: true });
    assert.equal(steps.join(' '), 'drain copy-images leave delete-volumes remove');
    assert.deepEqual(Object.fromEntries(leftovers), {
      'directory /srv': 'kept: bind mounts never move',
      'volume data': 'deleted: a stale copy after its move',
      'volume old': 'deleted: no service uses it',
      'volume own': 'kept: container solo uses it',
      'standby copy of other': 'deleted; an eligible node gets a new one',
      'image job:1': 'copied to another node for job',
      'image test:1': 'kept: it is local-only, and no other node has it',
      'container solo': 'kept, without its overlay networks',
    });
  });
});

describe('the plan of a reboot', () => {
  function plan(description: string, survey: Partial<RebootSurvey> = {}, count = Infinity) {
    const { hosts, nodes } = world(description);
    const result = planReboot({
      ...{ cluster: clusterOf(nodes), targets: hosts.slice(0, count), journal: new Map() },
      ...{ drains: new Map(), services: [], tasks: [], copies: [] },
      ...survey,
    });
    const order = result.nodes.map(({ name, stage }) => `${name}:${stage}`).join(' ');
    return { ...result, order, text: textOf(result.problems) };
  }
  const entry = (bootId: string, availability?: string) => ({
    bootId,
    availability,
    startedAt: 1_000,
  });

  test('workers go first, and the leader last', () => {
    const { order, text } = plan('leader manager manager worker');
    assert.deepEqual([order, text], ['vm4:reboot vm2:reboot vm3:reboot vm1:reboot', '']);
  });

  test('a resumed run reboots no machine twice', () => {
    const after = (vm3: ReturnType<typeof entry>, description = 'leader manager manager') =>
      plan(description, {
        journal: new Map([
          ['id-vm2', entry('old')],
          ['id-vm3', vm3],
        ]),
      });
    assert.equal(after(entry('old', 'active')).order, 'vm2:done vm3:verify vm1:reboot');
    assert.equal(after(entry('i3', 'active')).order, 'vm2:done vm3:resume vm1:reboot');
    const booting = after(entry('i3', 'active'), 'leader manager manager+dead');
    assert.deepEqual([booting.order, booting.text], ['vm2:done vm3:resume vm1:reboot', '']);
    const journal = new Map([['id-vm2', entry('old', 'pause')]]);
    assert.match(plan('worker worker leader', { journal }, 1).text, /^error vm2: an interrupted/);
  });

  test('the journal expires, except for the availability to restore', () => {
    const journal = new Map([
      ['a', entry('1')],
      ['b', entry('2', 'pause')],
    ]);
    const plain = { Labels: { own: 'label' } } as unknown as ClusterSpec;
    const spec = withJournal(plain, journal);
    assert.deepEqual(readJournal(spec, 2_000_000), journal);
    assert.deepEqual([...readJournal(spec, 100_000_000)], [['b', entry('', 'pause')]]);
    assert.deepEqual(withJournal(spec, new Map()), plain);
  });

  test('the quorum is kept, or the plan says that it cannot be', () => {
    assert.match(plan('leader manager manager+dead', {}, 1).text, /^error vm1: .*lose the quorum/);
    assert.match(plan('leader manager manager+dead').text, /^error vm3: .*name the others/);
    assert.match(plan('leader manager').text, /^warning : with fewer than 3 managers/);
    const cluster = clusterOf(world('leader').nodes);
    Object.assign(cluster.info.Spec, { EncryptionConfig: { AutoLockManagers: true } });
    assert.match(plan('leader', { cluster }).text, /warning .*swarm unlock-key/);
  });

  test('it names every service that stops, and tasks that leave their data', () => {
    const drain = [
      step('db.1', 'stay', 'blocked'),
      step('web.1', 'start-first', 'blocked'),
      step('cache.1', 'stop-first'),
    ];
    const { nodes, text } = plan(
      'worker leader',
      {
        drains: new Map([['id-vm1', drain]]),
        // `backup` shares the volume of `db`, so the drain has no step for it.
        services: ['db', 'backup', 'web', 'cache'].map((name) => service(name)),
        tasks: [
          ...['db', 'backup', 'web', 'cache'].map((name) => task(name, 1, 'vm1')),
          task('web', 2, 'vm2'),
        ],
        copies: [copy('entries', 'vm1', { Owners: ['cache.1'] })],
      },
      1,
    );
    assert.deepEqual(
      [nodes[0]?.down, nodes[0]?.reduced, nodes[0]?.moves],
      [['backup', 'db'], ['web'], 1],
    );
    assert.match(text, /^warning vm1: cache.1 would start on another node without the data/);
  });
});

describe('the health gate', () => {
  const finding = { kind: 'not-listening', object: { id: 'web' }, summary: 'closed' } as Finding;

  const down = (name: string) =>
    serviceOutcome(name, { state: 'pending', reason: 'converging', done: 0 });

  test('it waits for what a step broke, and not for older faults', () => {
    const before = serviceFaults([down('broken'), serviceOutcome('db'), serviceOutcome('web')]);
    const after = serviceFaults([
      down('broken'),
      down('db'),
      serviceOutcome('web', { warnings: [finding] }),
      serviceOutcome('init', { reason: 'completed' }),
    ]);
    const texts = newFaults(after, before).map((fault) => `${fault.service}: ${fault.text}`);
    assert.deepEqual(texts, ['db: 0/1 tasks running', 'web: closed']);
  });

  test("a resumed run does not excuse the node's own services", () => {
    const faults = serviceFaults([down('broken'), down('db')]);
    const before = unrelatedFaults(faults, [task('db', 1, 'vm1')]);
    assert.deepEqual(
      newFaults(faults, before).map((fault) => fault.service),
      ['db'],
    );
  });
});

describe('the plan of a destruction', () => {
  const names = (machines: readonly { name: string }[]) =>
    machines.map(({ name }) => name).join(' ');

  test('the leader leaves last, and unreachable machines wait for a later run', () => {
    const { nodes, inspection } = world('leader manager manager+dead worker');
    const plan = planDestroy(nodes, inspection);
    assert.deepEqual([names(plan.machines), names(plan.unreachable)], ['vm4 vm2 vm1', 'vm3']);
    assert.match(textOf(plan.problems), /^warning vm3: unreachable/);
  });

  test('without a quorum, the inventory lists what is left', () => {
    const { inspection } = world('manager worker+left worker+dead');
    const plan = planDestroy(undefined, inspection);
    assert.deepEqual([names(plan.machines), names(plan.unreachable)], ['vm2 vm1', 'vm3']);
  });

  test('former machines are left alone', () => {
    const { nodes, inspection } = world('leader worker+left worker+dead worker');
    const other = { ...installed(fresh(9), 'active'), name: 'vm4' };
    const inspected = [...inspection.inspected.slice(0, -1), other];
    const plan = planDestroy(nodes.slice(0, 1), { ...inspection, inspected });
    assert.deepEqual(
      [names(plan.machines), plan.obsoleteIds],
      ['vm1', ['id-vm2', 'id-vm3', 'id-vm4']],
    );
  });

  test('a running node whose machine is unknown stops it', () => {
    const { nodes, inspection } = world('leader worker+no-ssh');
    const plan = planDestroy(nodes, { ...inspection, inventory: new Map() });
    assert.match(textOf(plan.problems), /^error vm2: no SSH destination.*cluster add/);
  });
});

test('a machine that enters a cluster names its earlier volumes', () => {
  const volume = (Name: string, State: 'current' | 'stale') => ({
    Name,
    Mountpoint: '',
    Status: { State },
  });
  const warnings = keptVolumeWarnings('vm1', [volume('db', 'current'), volume('old', 'stale')]);
  assert.match(textOf(warnings), /from before: db\..*\n.*nothing mounts: old\./);
  assert.deepEqual(keptVolumeWarnings('vm1', []), []);
});
