import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { readCurrentCluster } from '../../../../swarmctl/cluster/provision/cluster-context.ts';
import type { Facts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import {
  type Cluster,
  isResumable,
} from '../../../../swarmctl/cluster/provision/plan/membership.ts';
import {
  isManager,
  type PlanOptions,
  planCluster,
} from '../../../../swarmctl/cluster/provision/plan/plan.ts';
import { isError } from '../../../../swarmctl/cluster/provision/plan/problem.ts';
import type { Context } from '../../../../swarmctl/output/context.ts';
import fc from '../../../support/fast-check.ts';
import { clusterOf, fresh, installed, node } from './machines.ts';

const several = (count: number, from = 1) =>
  Array.from({ length: count }, (_, i) => fresh(from + i));
const plan = (machines: readonly Facts[], cluster?: Cluster, options: PlanOptions = {}) =>
  planCluster({ machines, peers: [], cluster }, options);
const problems = (...args: Parameters<typeof plan>) =>
  plan(...args)
    .problems.map(({ severity, machine, text }) => `${severity} ${machine}: ${text}`)
    .join('\n');

test('interrupted after every step and reordered, the plans add up to one cluster', () => {
  const draws = fc.infiniteStream(fc.nat());
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 8 }),
      fc.constantFrom(0, 1, 3, 5),
      draws,
      (count, managers, random) => {
        fc.pre(managers <= count);
        let machines = several(count).map((facts) => ({
          ...facts,
          user: random.next().value % 2 ? 'root' : 'admin',
        }));
        const nodes: NodeObject[] = [];
        const done = new Set<string>();
        let cluster: Cluster | undefined;
        for (;;) {
          machines.unshift(...machines.splice(random.next().value % count, 1));
          assert.ok(!cluster || isResumable(cluster, machines));
          const next = plan(machines, cluster, managers ? { managers } : {});
          assert.deepEqual(next.problems.filter(isError), []);
          const [todo] = (['install', 'grant', 'init', 'join'] as const).flatMap((step) =>
            next.nodes
              .filter(({ steps }) => steps.includes(step))
              .map((each) => ({ ...each, step })),
          );
          if (!todo) break;
          const { facts, role, step } = todo;
          const key = step === 'init' ? step : `${step} ${facts.name}`;
          assert.ok(!done.has(key), `${key} is repeated`);
          done.add(key);
          if (step === 'init') cluster = clusterOf(nodes, machines);
          if (step === 'init' || step === 'join') nodes.push(node(facts, role));
          const state = step === 'install' ? 'inactive' : 'active';
          const changed =
            step === 'grant' ? { ...facts, groups: ['swarm'] } : installed(facts, state);
          machines = machines.map((each) => (each === facts ? changed : each));
        }
        assert.equal(nodes.length, count);
        assert.equal(nodes.filter(isManager).length, managers || (count < 3 ? 1 : 3));
      },
    ),
  );
});

test('adding machines leaves an odd number of managers', () => {
  const size = fc.integer({ min: 1, max: 6 });
  fc.assert(
    fc.property(size, fc.nat(4), size, (managers, workers, added) => {
      const nodes = several(managers + workers).map((facts, i) =>
        node(facts, i < managers ? 'manager' : 'worker'),
      );
      const roles = plan(several(added, 50), clusterOf(nodes)).nodes.map(({ role }) => role);
      const total = managers + roles.filter((role) => role === 'manager').length;
      assert.equal(total % 2, 1);
      assert.ok(total <= (nodes.length < 3 ? 3 : managers + 1));
    }),
  );
});

test('create resumes only the cluster that was begun for these machines', () => {
  const [a, b, c] = [installed(fresh(1), 'active'), fresh(2), fresh(3)];
  const nodes = [node(a, 'manager')];
  assert.ok(isResumable(clusterOf(nodes, [a, b, c]), [b, a]));
  assert.ok(isResumable(clusterOf(nodes), [a]));
  assert.ok(!isResumable(clusterOf(nodes), [a, b]));
  assert.ok(!isResumable(clusterOf(nodes, [a, b]), [a, b, c]));
  assert.ok(!isResumable(clusterOf([...nodes, node(c, 'worker')]), [a]));
  assert.match(problems([a, b]), /^error vm1: member of another cluster/);
});

test('each fault of a machine is named', () => {
  const skewed = (offsetMs: number, errorMs = 500) => ({
    ...fresh(3),
    clock: { offsetMs, errorMs },
  });
  const cases: [Facts, RegExp][] = [
    [fresh(3, 'os ubuntu', 'os-version 24.04'), /^$/],
    [fresh(3, 'os-version'), /^$/],
    [fresh(3, 'os-version 9'), /^error vm3: unsupported system/],
    [fresh(3, 'os ubuntu', 'os-version 20.04'), /^error vm3: unsupported system/],
    [fresh(3, 'os fedora', 'os-name Fedora 41'), /^error vm3: unsupported system: Fedora 41$/],
    [fresh(3, 'os pop', 'os-like ubuntu debian'), /^warning vm3: untested system/],
    [fresh(3, 'architecture armhf'), /^error vm3: unsupported architecture/],
    [{ ...fresh(3), has: new Set(['apt-get', 'perl']) }, /^error vm3: systemd/],
    [fresh(3, 'missing vxlan'), /^error vm3: the kernel lacks vxlan/],
    [fresh(3, 'kernel Linux 5.15.0'), /^$/],
    [fresh(3, 'cgroups cpu pids'), /^error vm3: missing cgroup controllers: memory/],
    [fresh(3, 'disk /usr 1024'), /^error vm3: only 1MiB of disk space/],
    [fresh(3, 'listener udp 4789 0.0.0.0'), /^error vm3: port 4789\/udp is in use by the kernel/],
    [fresh(3, 'listener tcp 7946 :: swarmctl-probe'), /^$/],
    [fresh(3, 'has dockerd'), /^warning vm3: Docker is running/],
    [{ ...fresh(3), isInDockerSwarm: true }, /^error vm3: Docker runs in swarm mode/],
    [fresh(3, 'package installed 0.100.0'), /^error vm3: .* newer than this client/],
    [fresh(3, 'has swarmd'), /^error vm3: .* not from the Debian package/],
    [fresh(3, 'hostname vm1'), /^error vm3: the hostname "vm1"/],
    [fresh(3, 'machine-id m1'), /^warning vm3: has the machine ID of vm1/],
    [fresh(3, 'has membership'), /^error vm3: member of a cluster/],
    [skewed(20_000), /^warning vm3: the clock is 20 s ahead/],
    [skewed(20_000, 15_000), /^$/],
    [skewed(-300_000), /^error vm3: the clock is 300 s behind the other machines$/],
  ];
  for (const [facts, expected] of cases) assert.match(problems([...several(2), facts]), expected);
});

test('a wrong clock on the client blames no machine', () => {
  const machines = several(3).map((each) => ({ ...each, clock: { offsetMs: 9e6, errorMs: 500 } }));
  assert.match(problems(machines), /^warning : .* this computer's$/);
});

test('an older or incomplete installation is repeated, and a stopped daemon started', () => {
  const first = (...lines: string[]) => plan([fresh(1, ...lines)]).nodes[0]?.steps[0];
  assert.equal(first('package installed 0.2.0', 'has buildah'), 'install');
  assert.equal(first(`package unpacked ${VERSION}`, 'has buildah'), 'install');
  assert.equal(first(`package installed ${VERSION}`), 'install');
  assert.equal(first(`package installed ${VERSION}`, 'has buildah'), 'start');
});

test('an existing cluster refuses another version, and flags that cannot take effect', () => {
  const add = (options: PlanOptions, version = VERSION) =>
    problems([fresh(2)], clusterOf([node(fresh(1), 'manager', version)]), options);
  assert.match(add({}, '0.2.0'), /^error vm1: runs 0.2.0/);
  assert.match(add({ managers: 5 }), /^error : the cluster would have 2 managers/);
  assert.match(add({ dataPathPort: 5000 }), /^error : .* --data-path-port 4789/);
});

test('a stopped member does not count as a new node', () => {
  const cluster = clusterOf([node(fresh(1), 'manager'), node(fresh(2), 'worker')]);
  assert.match(problems([fresh(2, 'has membership')], cluster), /^error vm2: .* not respond$/);
});

test('a node that was removed is not taken for a member of another cluster', () => {
  const [manager, removed] = [installed(fresh(1), 'active'), installed(fresh(2), 'active')];
  const own = node(manager, 'manager');
  const RemoteManagers = [{ NodeID: own.ID, Addr: '10.0.0.1:2377' }];
  const info = removed.info && {
    ...removed.info,
    Swarm: { ...removed.info.Swarm, RemoteManagers },
  };
  assert.match(problems([{ ...removed, info }], clusterOf([own])), /vm2: was removed from this/);
});

test('a locked manager is to be unlocked, not replaced by a new cluster', async () => {
  const get = async (path: string) => {
    if (path === '/info') return { Swarm: { LocalNodeState: 'locked' } };
    throw new Error('Swarm is encrypted');
  };
  const context = { api: { get } } as unknown as Context;
  await assert.rejects(readCurrentCluster(context), /locked\nRun `swarmctl swarm unlock`\.$/);
});
