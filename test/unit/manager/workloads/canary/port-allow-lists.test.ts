import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { allowListOf } from '../../../../../common/edge/allow-lists.ts';
import { ALLOW_LABEL } from '../../../../../common/workloads/labels/allow-label.ts';
import { imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import { CanaryStatus_Phase as Phase } from '../../../../../proto/gen/swarm/canary.ts';
import { EndpointSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { CanaryBench, MANUAL, type WebInit, web } from './bench.ts';

const [OFFICE, VPN] = ['10.1.0.0/16', '10.1.2.0/24'];

/** Without `cidrs`, as a Docker client sends it. */
function endpointOf(cidrs?: string[], publishedPort = 5432, targetPort = 5432): EndpointSpec {
  return EndpointSpec.fromPartial({
    ports: [{ publishedPort, targetPort, allow: cidrs && { cidrs } }],
  });
}

function db(cidrs?: string[], init: WebInit = {}): WebInit {
  return { policy: '', ...init, spec: { endpoint: endpointOf(cidrs) } };
}

function publish(bench: CanaryBench, endpoint: EndpointSpec, image?: string): Promise<void> {
  return bench.stack.update('web', (spec) => ({
    ...(image ? withContainer(spec, { image }) : spec),
    endpoint,
  }));
}

function listOf({ service }: CanaryBench): string {
  return allowListOf(service.spec?.endpoint?.ports[0]).join();
}

/** The distinct images and lists of the tasks, once they have had time to follow. */
async function enforced(bench: CanaryBench): Promise<string[]> {
  await bench.plane.run(1_000);
  const texts = bench
    .tasks()
    .map(({ spec, endpoint }) => `${imageOf(spec)} ${allowListOf(endpoint?.ports[0])}`.trim());
  return [...new Set(texts)].sort();
}

async function withPublicNode(t: TestContext, init: WebInit): Promise<CanaryBench> {
  const bench = await CanaryBench.start(t, init);
  await bench.plane.store.update((tx) => {
    const node = tx.get('node', bench.plane.nodes[0]!.id)!;
    const publicAddresses = { items: [{ device: 'eth0', ip: '203.0.113.5' }] };
    tx.update('node', { ...node, description: { ...node.description!, publicAddresses } });
  });
  return bench;
}

test('a list is set, changed and lifted without a canary or a new task', async (t) => {
  const bench = await CanaryBench.start(t, db(undefined, { policy: MANUAL }));
  const ids = bench.ids();
  for (const cidrs of [[OFFICE], [VPN], []]) {
    await publish(bench, endpointOf(cidrs));
    assert.deepEqual(await enforced(bench), [`v1 ${cidrs}`.trim()]);
  }
  assert.deepEqual([bench.ids(), bench.status], [ids, undefined]);
});

test('a client that drops the field keeps the list, even if it renumbers the port', async (t) => {
  const bench = await CanaryBench.start(t, db([VPN]));
  await publish(bench, endpointOf());
  assert.equal(listOf(bench), VPN);
  await publish(bench, endpointOf(undefined, 15432));
  assert.equal(listOf(bench), VPN);
});

test('both versions of a canary have the current list, and its failure keeps it', async (t) => {
  const bench = await CanaryBench.start(t, db([OFFICE], { policy: 'steps=10/50,interval=10s' }));
  await publish(bench, endpointOf([VPN]), 'v2');
  await bench.reach(Phase.MEASURING);
  assert.deepEqual(await enforced(bench), [`v1 ${VPN}`, `v2 ${VPN}`]);
  await bench.scale(4);
  assert.deepEqual(await enforced(bench), [`v1 ${VPN}`, `v2 ${VPN}`]);
  await bench.fail();
  assert.deepEqual([listOf(bench), await enforced(bench)], [VPN, [`v1 ${VPN}`]]);
});

test('the old target of a port keeps its list while it runs', async (t) => {
  const bench = await CanaryBench.start(t, db([VPN], { policy: MANUAL }));
  await publish(bench, endpointOf([], 5432, 80), 'v2');
  await bench.reach(Phase.AWAITING_PROMOTION);
  assert.deepEqual(await enforced(bench), [`v1 ${VPN}`, 'v2']);
});

test('a rollback narrows a list, and widens one only on request', async (t) => {
  const bench = await CanaryBench.start(t, db());
  await bench.stack.deploy([web(db([VPN]))]);
  await bench.stack.rollback(1);
  assert.equal(listOf(bench), VPN);
  await publish(bench, endpointOf([OFFICE]));
  await bench.rollBack();
  assert.equal(listOf(bench), VPN);
  await bench.rollBack();
  assert.equal(listOf(bench), VPN);
  await bench.stack.rollback(1, true);
  assert.deepEqual(await enforced(bench), ['v1']);
});

test('the label sets a list that outlasts it, and never disagrees with it', async (t) => {
  const bench = await CanaryBench.start(t, db());
  const labelOf = () => bench.service.spec?.annotations?.labels[ALLOW_LABEL];
  await bench.label(ALLOW_LABEL, ` 5432/tcp = ${VPN}, 10.9.9.9\n`);
  await publish(bench, endpointOf([]));
  assert.equal(listOf(bench), `${VPN},10.9.9.9/32`);
  await bench.label(ALLOW_LABEL, '');
  assert.deepEqual([listOf(bench), labelOf()], [`${VPN},10.9.9.9/32`, '']);
  await bench.label(ALLOW_LABEL, `5432=${OFFICE}`);
  await publish(bench, endpointOf([VPN]));
  assert.deepEqual([listOf(bench), labelOf()], [VPN, undefined]);
  for (const [label, error] of [
    [`5433=${VPN}`, /names no published port/],
    [`5432/udp=${VPN}`, /names no published port/],
    [`5432=${VPN} 5000-6000=${OFFICE}`, /names a port twice/],
    ['5432=office', /must be an address or a range/],
    [VPN, /invalid entry/],
  ] as const) {
    await assert.rejects(bench.label(ALLOW_LABEL, label), error);
  }
});

test('a plan warns only of a port that it opens on a public address', async (t) => {
  const warnings = async (bench: CanaryBench, endpoint: EndpointSpec) => {
    const plan = await bench.stack.submit([web({ policy: '', spec: { endpoint } })], {
      options: { dryRun: true },
    });
    return plan.warnings.filter((text) => text.includes('everyone')).join();
  };
  const bound = (...names: string[]) =>
    EndpointSpec.fromPartial({ ports: [{ publishedPort: 81, targetPort: 80, on: { names } }] });
  assert.equal(await warnings(await CanaryBench.start(t, db([VPN])), endpointOf()), '');
  const bench = await withPublicNode(t, db([VPN]));
  assert.match(await warnings(bench, endpointOf()), /app_web opens port 5432\/tcp .* 203.0.113.5 /);
  assert.match(await warnings(bench, bound('eth0')), /opens port 81\/tcp/);
  assert.equal(await warnings(bench, bound('eth1', '10.0.0.5')), '');
  assert.equal(await warnings(bench, endpointOf([OFFICE])), '');
  await publish(bench, endpointOf([]));
  assert.equal(await warnings(bench, endpointOf()), '');
});
