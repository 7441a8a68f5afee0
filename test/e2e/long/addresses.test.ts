// @covers netdriver/sandbox netdriver/overlay manager/workloads/allocator
// @covers manager/workloads/networks worker/engine/network

// A swarm of 0.2.0, whose ingress network is small, upgraded with its containers running.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { CLIENT_ADDRESS, converges, image, Lab, lines, noLab, REGISTRY } from '../lab.ts';
import { Traffic } from '../traffic.ts';
import { installOn, runningContainers, waitUntilReady } from '../upgrade-steps.ts';

const RELEASE = '691a74de';
const skip = noLab ?? noHistory(RELEASE);
let lab: Lab;

const swarmctl = (command: string): Promise<string> =>
  lab.swarmctl('manager', ...command.split(' '));
const create = (flags: string): Promise<string> =>
  swarmctl(`service create ${flags} ${image('whoami')}`);
const containerOf = (service: string): Promise<string> =>
  swarmctl(`ps -q --filter name=${service}`);

async function answers(port: number): Promise<void> {
  for (const host of lab.hosts) await converges(() => lab.http(host, port));
}

async function hasEgress(service: string): Promise<boolean> {
  const request = ['timeout', '5', 'wget', '-qO-', `http://${REGISTRY}/v2/`];
  return (
    (await lab.trySwarmctl('manager', 'exec', await containerOf(service), ...request)).code === 0
  );
}

before(async () => {
  if (skip) return;
  const initFlags = [
    '--default-addr-pool',
    '10.0.0.0/8',
    '--default-addr-pool-mask-length',
    '28',
    '--dispatcher-heartbeat',
    '20s',
  ];
  lab = await Lab.up({ workers: 1, checkout: checkoutOf(RELEASE), initFlags });
  await swarmctl('network create -d overlay app');
  await swarmctl('network create -d overlay --internal closed');
  const here = '--constraint node.role==manager';
  await create(
    `-d --name web ${here} --network app -p 8080:80 -p published=9080,target=80,mode=host`,
  );
  await create(`-d --name vault ${here} --network closed -p 8081:80`);
  for (const port of [8080, 8081]) await answers(port);
  assert.equal(await hasEgress('vault'), true);
  await installOn(lab, 'manager');
  await waitUntilReady(lab, lab.hosts);
  await assert.rejects(swarmctl('network enlarge ingress'), /upgrade .*worker-1/);
  await installOn(lab, 'worker-1');
  await waitUntilReady(lab, lab.hosts);
});
after(() => lab?.down());

test('adopted containers answer clients in the subnets of the swarm', { skip }, async () => {
  for (const host of lab.hosts)
    await lab.exec(host, 'ip', 'route', 'replace', 'default', 'via', CLIENT_ADDRESS);
  for (const source of ['10.0.0.14', '10.0.0.30', '172.18.0.9']) {
    await lab.client('ip', 'address', 'add', `${source}/32`, 'dev', 'lo');
    for (const [host, port] of [
      ['worker-1', 8080],
      ['manager', 8081],
      ['manager', 9080],
    ] as const) {
      await converges(async () => {
        const url = `http://${lab.address(host)}:${port}/`;
        const { stdout, stderr } = await lab.client(
          'curl',
          '-sS',
          '-m',
          '3',
          '--interface',
          source,
          url,
        );
        assert.ok(stdout.includes(source), `${source} to ${url}: ${stdout}${stderr}`);
      });
    }
  }
});

test('an adopted internal task loses its egress', { skip }, async () => {
  assert.deepEqual([await hasEgress('web'), await hasEgress('vault')], [true, false]);
});

test('unschedulable tasks starve neither a crashed task nor a new service', { skip }, async () => {
  await create('-d --name hog --replicas 20 --constraint node.labels.x==y -p 8085:80');
  await converges(async () => {
    const states = lines(await swarmctl('service ps hog --format {{.CurrentState}}'));
    assert.equal(states.filter((state) => state.startsWith('Pending')).length, 20);
  });
  await swarmctl(`kill ${await containerOf('web')}`);
  await create('-d --name fresh -p 8082:80');
  for (const port of [8080, 8082]) await answers(port);
});

test('the remedy for a full ingress network loses no request', { skip }, async (t) => {
  await swarmctl('service scale -d hog=6');
  await swarmctl('node update --label-add x=y worker-1');
  await converges(async () => {
    const { stdout } = await lab.trySwarmctl('manager', 'why', 'hog');
    assert.match(stdout, /"swarmctl network enlarge ingress"/);
  });
  const containers = await runningContainers(lab, ['manager']);
  const traffic = new Traffic(lab, { hosts: lab.hosts, port: 8080 });
  t.after(() => traffic.stop());
  assert.equal(await swarmctl('network enlarge ingress'), '10.255.0.0/16');
  for (const host of lab.hosts) {
    const seen = new Set<string | undefined>();
    await converges(async () => {
      seen.add((await lab.http(host, 8085)).split(' ')[0]);
      assert.equal(seen.size, 6);
    });
  }
  const { sent, failed } = await traffic.stop();
  assert.ok(sent > 0);
  assert.deepEqual(failed, []);
  assert.deepEqual(await runningContainers(lab, ['manager']), containers);
  await converges(() => swarmctl('network doctor'));
});
