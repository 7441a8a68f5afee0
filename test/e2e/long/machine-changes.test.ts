// @covers swarmd/membership manager/nodes/dispatcher netdriver/underlay netdriver/gossip
// @covers worker/agent/session

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';
import {
  changeAddress,
  cloneHost,
  copyState,
  currentAddress,
  joinArguments,
  setBootAddress,
} from '../machine-changes.ts';

const skip = noLab;
const [MANAGER, WORKER, SPARE] = ['manager', 'worker-1', 'worker-2'];
const BOTH = [MANAGER, WORKER];
let lab: Lab;

const ctl = (host: string, line: string): Promise<string> => lab.swarmctl(host, ...line.split(' '));
const info = (host: string, field: string): Promise<string> =>
  ctl(host, `info --format {{.Swarm.${field}}}`);
const taskIds = async (): Promise<string[]> =>
  lines(await ctl(MANAGER, 'service ps -q web')).sort();
const why = async (): Promise<string> => (await lab.trySwarmctl(MANAGER, 'why')).stdout;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ swarm: false });
  await ctl(MANAGER, `init --advertise-addr ${lab.address(MANAGER)}`);
  await lab.swarmctl(WORKER, ...(await joinArguments(lab)));
  await ctl(MANAGER, `node update --label-add disk=ssd ${WORKER}`);
  await ctl(MANAGER, `service create --name web --mode global -p 8080:80 ${image('whoami')}`);
});
after(() => lab?.down());

/** Both nodes are ready at their present addresses, and each reaches the tasks of both. */
async function serves(): Promise<void> {
  for (const host of BOTH) {
    const address = await currentAddress(lab, host);
    await converges(async () => {
      const status = await ctl(
        MANAGER,
        `node inspect -f {{.Status.State}},{{.Status.Addr}} ${host}`,
      );
      assert.equal(status, `ready,${address}`);
      const tasks = new Set<string | undefined>();
      for (let i = 0; i < 4; i++) tasks.add(lines(await lab.http(host, 8080, address))[0]);
      assert.equal(tasks.size, 2);
      assert.equal(await info(host, 'Error'), '');
    });
  }
}

async function keepsTasks(change: () => Promise<unknown>): Promise<void> {
  const ids = await taskIds();
  await change();
  await serves();
  assert.deepEqual(await taskIds(), ids);
}

async function isRefused(original: string): Promise<void> {
  const addresses = [await currentAddress(lab, original), await currentAddress(lab, SPARE)];
  await converges(async () => {
    for (const text of [
      await info(SPARE, 'Error'),
      await why(),
      await lab.verb('logs', original),
    ]) {
      const line = lines(text).findLast((one) => one.includes('clone')) ?? '';
      assert.ok(
        addresses.every((address) => line.includes(address)),
        text,
      );
    }
  });
  assert.equal(await ctl(SPARE, 'ps -q'), '');
}

test('a running worker follows its new address', { skip }, () =>
  keepsTasks(() => changeAddress(lab, WORKER, 52)),
);

test('workers follow the only manager to a new address', { skip }, async () => {
  await keepsTasks(() => changeAddress(lab, MANAGER, 51));
  await lab.verb('poweroff', MANAGER);
  await setBootAddress(lab, MANAGER, 61);
  await lab.verb('restart', MANAGER);
  await serves();
});

test('join repoints a worker after all addresses have changed', { skip }, async () => {
  await lab.verb('partition', WORKER);
  await changeAddress(lab, WORKER, 72);
  await changeAddress(lab, MANAGER, 71);
  await lab.verb('heal', WORKER);
  await converges(async () =>
    assert.match(await info(WORKER, 'Error'), /last error: .*61\]?:2377/),
  );
  const join = await converges(() => joinArguments(lab));
  await lab.swarmctl(WORKER, ...join);
  await serves();
  assert.equal(await ctl(MANAGER, `node inspect -f {{.Spec.Labels.disk}} ${WORKER}`), 'ssd');
  assert.match((await lab.trySwarmctl(WORKER, ...join)).stderr, /already part of a swarm/);
});

test('a clone of the only manager is refused', { skip }, () =>
  keepsTasks(async () => {
    await cloneHost(lab, MANAGER, SPARE);
    await isRefused(MANAGER);
  }),
);

test('a clone of a worker stays refused, and joins without claiming its data', {
  skip,
}, async () => {
  const flags = '--name db --constraint node.labels.disk==ssd --mount src=data,dst=/data';
  await ctl(MANAGER, `service create ${flags} ${image('whoami')}`);
  await keepsTasks(async () => {
    await cloneHost(lab, WORKER, SPARE);
    await isRefused(WORKER);
    assert.match(
      (await lab.trySwarmctl(SPARE, ...(await joinArguments(lab)))).stderr,
      /is a clone/,
    );
  });
  await lab.verb('poweroff', WORKER);
  await lab.verb('restart', SPARE);
  await converges(async () => assert.match(await info(SPARE, 'Error'), /does not answer now/));
  await converges(async () => assert.match(await why(), /node is down/));
  await ctl(SPARE, 'leave --force');
  await lab.swarmctl(SPARE, ...(await joinArguments(lab)), '--availability', 'drain');
  await lab.verb('restart', WORKER);
  await converges(async () => assert.notEqual(await ctl(WORKER, 'ps -q -f name=db'), ''));
  await serves();
  assert.doesNotMatch(await why(), /clone/);
});

test('one of several managers follows its new address', { skip }, async () => {
  await ctl(MANAGER, `node promote ${WORKER} ${SPARE}`);
  await lab.reach(...lab.hosts);
  await keepsTasks(() => changeAddress(lab, WORKER, 82));
  await keepsTasks(() => changeAddress(lab, MANAGER, 81));
  await lab.reach(...lab.hosts);
});

test('join restores the quorum after all managers have changed', { skip }, async () => {
  for (const host of lab.hosts) await lab.verb('partition', host);
  for (const [i, host] of lab.hosts.entries()) await changeAddress(lab, host, 91 + i);
  for (const host of lab.hosts) await lab.verb('heal', host);
  const remote = inUrl(await currentAddress(lab, MANAGER));
  for (const host of [WORKER, SPARE]) {
    await converges(async () => {
      const [, join] =
        /"swarmctl (join --token \S+ MANAGER:2377)"/.exec(await info(host, 'Error')) ?? [];
      assert.ok(join);
      await ctl(host, join.replace('MANAGER', remote));
    });
  }
  await lab.reach(...lab.hosts);
  await serves();
});

test('a cloned manager that boots without a network yields, and leaves alone', {
  skip,
}, async () => {
  await keepsTasks(async () => {
    await copyState(lab, WORKER, SPARE);
    const drop = ['INPUT', '-s', await currentAddress(lab, SPARE), '-j', 'DROP'];
    const iptables = drop[2]?.includes(':') ? 'ip6tables' : 'iptables';
    for (const host of BOTH) await lab.exec(host, iptables, '-I', ...drop);
    await lab.verb('restart', SPARE);
    await converges(async () => assert.equal(await info(SPARE, 'LocalNodeState'), 'active'));
    for (const host of BOTH) await lab.exec(host, iptables, '-D', ...drop);
    await isRefused(WORKER);
    await ctl(SPARE, 'leave --force');
  });
  // The quorum needs the original.
  await lab.writeConfig(WORKER, 'after-clone');
});
