import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DataPathSpec, DataPathStatus } from '../../../../common/api/cluster/data-path.ts';
import type { ClusterSpec } from '../../../../common/api/docker/objects.ts';
import { applyPlan } from '../../../../swarmctl/cluster/provision/apply.ts';
import type { Facts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import { checkNetwork } from '../../../../swarmctl/cluster/provision/network/check.ts';
import { describeDataPath } from '../../../../swarmctl/cluster/provision/network/data-path.ts';
import { dataPathWarnings } from '../../../../swarmctl/cluster/provision/network/data-path-warnings.ts';
import { COLLECT, SEND } from '../../../../swarmctl/cluster/provision/network/scripts.ts';
import type { Cluster } from '../../../../swarmctl/cluster/provision/plan/membership.ts';
import { type PlanOptions, planCluster } from '../../../../swarmctl/cluster/provision/plan/plan.ts';
import type { Problem } from '../../../../swarmctl/cluster/provision/plan/problem.ts';
import type { Machine, RunOptions } from '../../../../swarmctl/cluster/provision/remote/machine.ts';
import { fresh, installed, runningCluster } from './machines.ts';

const WIREGUARD = 'has wireguard';
const onPublic = (n: number, ...lines: string[]) =>
  fresh(n, `address 203.0.113.${n} 24 eth0 1500`, ...lines);
const onPrivate = (n: number, ...lines: string[]) =>
  fresh(n, `address 10.0.0.${n} 24 eth0 1500`, ...lines);
const pair = (make: typeof onPublic, ...lines: string[]) => [make(1, WIREGUARD), make(2, ...lines)];
const textOf = (problems: readonly Problem[]) =>
  problems
    .map(({ severity, machine, text, remedy }) => `${severity} ${machine}: ${text}. ${remedy}`)
    .join('\n');

interface Trial extends PlanOptions {
  readonly cluster?: Cluster;
  /** UDP ports that a firewall drops. */
  readonly blocked?: readonly number[];
}

/** Runs the network check against machines that deliver every probe, except to the blocked ports. */
async function check(
  machines: readonly Facts[],
  { cluster, blocked = [], ...options }: Trial = {},
) {
  const arrived: string[] = [];
  const perl = async (script: string, { input = '' }: RunOptions = {}) => {
    if (script === COLLECT) return arrived.splice(0).join('\n');
    assert.equal(script, SEND);
    for (const [id = '', , , , port] of String(input)
      .split('\n')
      .map((line) => line.split(' '))) {
      if (!blocked.includes(Number(port))) arrived.push(id);
    }
    return '';
  };
  const machine = { perl, run: async () => '' } as unknown as Machine;
  const survey = { machines, peers: [], cluster };
  const plan = planCluster(survey, options);
  const { dataPath, problems } = await checkNetwork(() => machine, survey, plan, {
    ...options,
    selectors: new Map(),
  });
  return {
    ...dataPath,
    line: describeDataPath(dataPath).join(),
    text: textOf([...plan.problems, ...problems]),
  };
}

/** A manager on a public address, and a machine to add. */
function growing(spec: DataPathSpec, status: Partial<DataPathStatus>, ...lines: string[]) {
  const member = installed(onPublic(1, WIREGUARD, 'listener udp 4792 0.0.0.0'), 'active');
  const cluster = runningCluster([member], spec, status);
  return { cluster, machines: [member, onPublic(2, ...lines)] };
}

test('public addresses are encrypted by default, and then need no VXLAN port', async () => {
  const { isEncrypted, isExposed, line, text } = await check(pair(onPublic, WIREGUARD), {
    blocked: [4789],
  });
  assert.deepEqual([isEncrypted, isExposed, text], [true, false, '']);
  assert.match(line, /encrypted with WireGuard, on 4792\/udp/);
  assert.match(
    (await check([onPublic(1, WIREGUARD)], { dataPathPort: 5000 })).line,
    /on 5003\/udp/,
  );
});

test('private addresses are encrypted only on request, and none opts out', async () => {
  const plain = await check(pair(onPrivate), { blocked: [4792] });
  assert.deepEqual(
    [plain.isEncrypted, plain.isExposed, plain.line, plain.text],
    [false, false, '', ''],
  );
  const asked = await check(pair(onPrivate, WIREGUARD), { dataPathEncryption: 'wireguard' });
  assert.deepEqual([asked.isEncrypted, asked.text], [true, '']);
  const none = await check(pair(onPublic, WIREGUARD), { dataPathEncryption: 'none' });
  assert.deepEqual([none.isEncrypted, none.isExposed, none.text], [false, false, '']);
  assert.match(none.line, /not encrypted/);
});

test('each obstacle is a warning with the exposure, and an error where encryption is required', async () => {
  const obstacles: [string[], number[], RegExp][] = [
    [[], [], /vm2: the kernel lacks WireGuard/],
    [[WIREGUARD, 'listener udp 4792 :: other'], [], /vm2: .*4792\/udp is in use by other/],
    [[WIREGUARD], [4792], /vm2: .*4792\/udp .*blocked from vm1/],
  ];
  for (const [lines, blocked, cause] of obstacles) {
    const machines = pair(onPublic, ...lines);
    const fallback = await check(machines, { blocked });
    assert.deepEqual([fallback.isEncrypted, fallback.isExposed], [false, true]);
    assert.match(fallback.text, cause);
    assert.match(fallback.text, /unencrypted on public .* read it.* forged .*encryption none/);
    assert.doesNotMatch(fallback.text, /^error/m);

    const asError = new RegExp(`^error ${cause.source}`, 'm');
    assert.match(
      (await check(machines, { blocked, dataPathEncryption: 'wireguard' })).text,
      asError,
    );
    const added = growing({ Encryption: 'wireguard' }, { Encryption: 'on' }, ...lines);
    assert.match((await check(added.machines, { blocked, cluster: added.cluster })).text, asError);
  }
});

test('behind a firewall that drops both ports, only that of WireGuard is asked for', async () => {
  const { text } = await check(pair(onPublic, WIREGUARD), { blocked: [4789, 4792] });
  assert.match(text, /^error vm1: port 4792\/udp/);
  assert.doesNotMatch(text, /4789/);
});

test('an existing cluster keeps its setting', async () => {
  const plain = growing({ Filter: 'enforce' }, { Filter: 'enforce' }, WIREGUARD);
  const added = await check(plain.machines, plain);
  assert.deepEqual([added.isEncrypted, added.isExposed], [false, true]);
  assert.match(
    added.text,
    /^warning : .*unencrypted.*`swarmctl swarm update --data-path-encryption wireguard`\.$/,
  );
  const changed = await check(plain.machines, { ...plain, dataPathEncryption: 'wireguard' });
  assert.match(changed.text, /^error : the cluster exists with --data-path-encryption none/);

  const on = growing({ Encryption: 'wireguard' }, { Encryption: 'on' }, WIREGUARD);
  assert.equal((await check(on.machines, { ...on, blocked: [4789] })).text, '');
  const off = await check(on.machines, { ...on, dataPathEncryption: 'none' });
  assert.match(off.text, /^error : the cluster exists with --data-path-encryption wireguard/);

  const switching = growing({ Encryption: 'wireguard' }, { Encryption: 'receiving' }, WIREGUARD);
  const { text } = await check(switching.machines, { ...switching, blocked: [4789] });
  assert.match(text, /^error vm2: port 4789\/udp/m);
  assert.match(text, /switch .* is not complete/);
});

test('an upgraded cluster is told the command for each protection', () => {
  const member = installed(onPublic(1), 'active');
  const upgraded = textOf(dataPathWarnings(runningCluster([member])));
  assert.match(upgraded, /`swarmctl swarm update --data-path-encryption wireguard`\.$/m);
  assert.match(upgraded, /only reported.*`swarmctl swarm update --data-path-filter enforce`\.$/m);
  const old = textOf(dataPathWarnings(runningCluster([member], {}, {}, 3)));
  assert.match(old, /are accepted.*enforce` once all nodes are upgraded/);
  const filtered = runningCluster([installed(onPrivate(1), 'active')], {}, { Filter: 'enforce' });
  assert.deepEqual(dataPathWarnings(filtered), []);
});

test('the first node is initialized with the encryption, and must store it', async () => {
  const create = (store: (spec: ClusterSpec) => object) => {
    const facts = installed(onPublic(1, WIREGUARD));
    let Spec: object | undefined;
    const api = async (
      method: string,
      _path: string,
      options?: { body: { Spec: ClusterSpec } },
    ) => {
      if (method === 'POST' && options) Spec = store(options.body.Spec);
      return { Swarm: { NodeID: 'id-vm1', LocalNodeState: Spec ? 'active' : 'inactive' } };
    };
    const { nodes } = runningCluster([facts]);
    const get = async <T>(path: string) => (path === '/nodes' ? nodes : { Spec }) as T;
    return applyPlan({
      plan: planCluster({ machines: [facts], peers: [], cluster: undefined }, {}),
      addresses: new Map([['vm1', '203.0.113.1']]),
      packages: new Map(),
      addressPool: [],
      isEncrypted: true,
      manager: { get },
      machineOf: (name) => ({ name, api, run: async () => '' }) as unknown as Machine,
      progress: { set: () => {} },
    });
  };
  assert.deepEqual([...(await create((spec) => spec))], [['vm1', 'id-vm1']]);
  await assert.rejects(
    create(({ Labels }) => ({ Labels })),
    /does not support --data-path-encryption/,
  );
});
