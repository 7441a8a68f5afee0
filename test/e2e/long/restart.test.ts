// @covers swarmd/wiring swarmd/program swarmd/options swarmd/supervision manager/controller
// @covers worker/agent/session worker/agent/tasks worker/engine/state worker/runtime/containerd
// @covers netdriver/reconcile netdriver/drift

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { FaultKind } from '../../faults/storm/plan.ts';
import { runStorm } from '../../faults/storm/storm.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import { Traffic } from '../traffic.ts';

/** Daemons are killed; containers and objects are not. */
const skip = noLab;
let lab: Lab;

before(async () => {
  if (skip) return;
  // A daemon that starts on a busy machine is not to be taken for a host that is gone.
  lab = await Lab.up({ initFlags: ['--dispatcher-heartbeat', '1m'] });
  const create = ['service', 'create', '--name', 'web', '--replicas', '3', '--publish', '8080:80'];
  await lab.swarmctl(lab.manager, ...create, image('whoami'));
});
after(async () => {
  await lab?.down();
});

const containers = async (host: string) =>
  lines(await lab.swarmctl(host, 'ps', '-q', '--no-trunc', '--filter', 'name=web')).sort();

const pids = async (host: string) =>
  Promise.all(
    (await containers(host)).map((id) => lab.swarmctl(host, 'inspect', '-f', '{{.State.Pid}}', id)),
  );

async function tasks(): Promise<string[]> {
  const args = ['service', 'ps', 'web', '--no-trunc', '--filter', 'desired-state=running'];
  return lines(await lab.swarmctl(lab.manager, ...args, '--format', '{{.ID}}')).sort();
}

async function serves(host: string): Promise<void> {
  await converges(async () => assert.match(await lab.http(host, 8080), /host=/));
}

test('kill -9 of a worker’s daemon: its containers run on, serve, and are adopted', {
  skip,
}, async () => {
  const before = { containers: await containers('worker-1'), pids: await pids('worker-1') };
  assert.ok(before.containers.length > 0);
  const tasksBefore = await tasks();
  const mount = ['-v', '/run/swarm/swarmd.sock:/var/run/docker.sock'];
  await lab.swarmctl('worker-1', 'run', '-d', '--name', 'proxy', ...mount, image('whoami'));
  await lab.verb('kill', 'worker-1');
  for (const pid of before.pids) await lab.exec('worker-1', 'kill', '-0', pid);
  await serves('worker-1');
  await lab.verb('restart', 'worker-1');
  await converges(async () => {
    assert.deepEqual(await containers('worker-1'), before.containers);
    assert.deepEqual(await pids('worker-1'), before.pids);
    assert.deepEqual(await tasks(), tasksBefore);
  });
  await serves('worker-1');
});

test('info names a container whose mounted socket is stale, until it restarts', {
  skip,
}, async () => {
  const warnings = () => lab.swarmctl('worker-1', 'info', '--format', '{{json .Warnings}}');
  await converges(async () => assert.match(await warnings(), /cannot reach the API: proxy\. Run/));
  await lab.swarmctl('worker-1', 'restart', 'proxy');
  assert.doesNotMatch(await warnings(), /proxy/);
  await lab.swarmctl('worker-1', 'rm', '-f', 'proxy');
});

test('a firewall that is loaded anew closes no published port', { skip }, async () => {
  await lab.exec('worker-1', 'nft', 'flush', 'ruleset');
  await serves('worker-1');
  const metrics = ['curl', '-s', '--unix-socket', '/run/swarm/swarmd.sock', 'http://d/metrics'];
  await converges(async () => {
    const text = await lab.exec('worker-1', ...metrics);
    assert.match(text, /^swarm_network_repairs_total\{kind="nftables"\} [1-9]/m);
  });
});

test('an adopted container can be exec’d, logged and stopped', { skip }, async () => {
  const before = await containers('worker-1');
  const [id] = before;
  assert.match(await lab.swarmctl('worker-1', 'exec', id as string, 'echo', 'hello'), /hello/);
  await lab.swarmctl('worker-1', 'logs', id as string);
  await lab.swarmctl('worker-1', 'kill', id as string);
  await converges(async () => {
    const now = await containers('worker-1');
    assert.ok(!now.includes(id as string), 'not yet');
    assert.equal(now.length, before.length, 'the next task has no container yet');
    assert.equal((await tasks()).length, 3);
  });
});

test('kill -9 of a container’s shim: its task is replaced, and nothing is left of it', {
  skip,
}, async () => {
  const host = 'worker-1';
  const [id] = (await containers(host)) as [string];
  const sandbox = await lab.swarmctl(host, 'inspect', '-f', '{{.NetworkSettings.SandboxKey}}', id);
  const always = ['run', '-d', '--name', 'always', '--restart', 'always', image('whoami')];
  const standalone = await lab.swarmctl(host, ...always);
  const before = await tasks();
  for (const one of [id, standalone]) {
    const pid = await lab.swarmctl(host, 'inspect', '-f', '{{.State.Pid}}', one);
    const shim = await lab.exec(host, 'ps', '-o', 'ppid=', '-p', pid);
    assert.match(await lab.exec(host, 'ps', '-o', 'comm=', '-p', shim.trim()), /^containerd-shim/);
    await lab.exec(host, 'kill', '-9', shim.trim());
  }
  await converges(async () => {
    const format = ['inspect', '-f', '{{.State.Status}} {{.State.ExitCode}}', id];
    assert.equal(await lab.swarmctl(host, ...format), 'exited 137');
    assert.equal((await tasks()).filter((task) => !before.includes(task)).length, 1);
  });
  await converges(async () => {
    const count = ['inspect', '-f', '{{.State.Status}} {{.RestartCount}}', 'always'];
    assert.equal(await lab.swarmctl(host, ...count), 'running 1');
  });
  assert.ok(!(await lab.namespaces(host)).includes(sandbox.split('/').at(-1) as string));
  assert.ok(!(await lab.exec(host, 'cat', '/proc/self/mounts')).includes(id));
  await lab.swarmctl(host, 'rm', '-f', 'always');
  await serves(host);
});

test('kill -9 of the only manager: every object is there again', { skip }, async () => {
  // The nodes hear of it when they register with the manager that comes back.
  await lab.swarmctl('manager', 'swarm', 'update', '--dispatcher-heartbeat', '5s');
  await lab.swarmctl('manager', 'network', 'create', '-d', 'overlay', 'kept');
  await lab.swarmctl('manager', 'node', 'update', '--label-add', 'zone=a', 'worker-2');
  const version = await lab.swarmctl(
    'manager',
    'service',
    'inspect',
    '-f',
    '{{.Version.Index}}',
    'web',
  );
  await lab.verb('kill', 'manager');
  await lab.verb('restart', 'manager');
  await converges(async () => {
    const states = await lab.swarmctl('manager', 'node', 'ls', '--format', '{{.Status}}');
    assert.deepEqual(lines(states), ['Ready', 'Ready', 'Ready']);
  });
  assert.match(await lab.swarmctl('manager', 'network', 'ls'), /kept/);
  const label = ['node', 'inspect', '-f', '{{.Spec.Labels.zone}}', 'worker-2'];
  assert.equal(await lab.swarmctl('manager', ...label), 'a');
  const again = await lab.swarmctl(
    'manager',
    'service',
    'inspect',
    '-f',
    '{{.Version.Index}}',
    'web',
  );
  assert.ok(Number(again) >= Number(version));
  await lab.swarmctl('manager', 'service', 'scale', 'web=4');
  await converges(async () => assert.equal((await tasks()).length, 4));
});

test('nodes that start while no manager answers find each other', { skip }, async () => {
  const on = (host: string) => `far-${host}`;
  await lab.swarmctl('manager', 'network', 'create', '-d', 'overlay', '--attachable', 'far');
  const workers = ['worker-1', 'worker-2'];
  for (const host of workers) {
    const options = ['--name', on(host), '--network', 'far', '--restart', 'always'];
    await lab.swarmctl(host, 'run', '-d', ...options, image('whoami'));
  }
  await lab.verb('kill', 'manager');
  await lab.verb('poweroff', 'worker-2');
  for (const host of workers) await lab.verb('restart', host);
  for (const [from = '', to = ''] of [workers, workers.toReversed()]) {
    const ask = ['wget', '-qO-', `http://${on(to)}/`];
    await converges(() => lab.swarmctl(from, 'exec', on(from), 'timeout', '2', ...ask));
  }
  await serves('worker-2');
  await lab.verb('restart', 'manager');
  for (const host of workers) await lab.swarmctl(host, 'rm', '-f', on(host));
  await converges(() => lab.swarmctl('manager', 'network', 'rm', 'far'));
});

/** By name, the networks of containers that somebody started on worker-2 by hand. */
const STANDALONE: Record<string, readonly string[]> = {
  'on-bridge': ['bridge'],
  'on-own': ['own'],
  'on-host': ['host'],
  'on-none': ['none'],
  'on-overlay': ['open', '--ip', '10.77.0.77'],
  'on-several': ['open'],
};

async function startStandalone(): Promise<void> {
  const attachable = ['-d', 'overlay', '--attachable', '--subnet', '10.77.0.0/24', 'open'];
  await lab.swarmctl('manager', 'network', 'create', ...attachable);
  await lab.swarmctl('worker-2', 'network', 'create', 'own');
  const run = (name: string, ...args: readonly string[]) =>
    lab.swarmctl('worker-2', 'run', '-d', '--name', name, '--network', ...args, image('whoami'));
  const always = Object.entries(STANDALONE).map(([name, [network = '', ...options]]) =>
    run(name, network, ...options, '--restart', 'always'),
  );
  await Promise.all([...always, run('once', 'open')]);
  await lab.swarmctl('worker-2', 'network', 'connect', 'own', 'on-several');
}

test('a host that loses power: its tasks come up elsewhere', { skip }, async () => {
  await startStandalone();
  await lab.verb('poweroff', 'worker-2');
  await converges(async () => {
    const args = ['service', 'ps', 'web', '--filter', 'desired-state=running'];
    const rows = lines(
      await lab.swarmctl('manager', ...args, '--format', '{{.Node}} {{.CurrentState}}'),
    );
    assert.equal(rows.filter((row) => / Running /.test(row)).length, 4);
    assert.doesNotMatch(rows.join('\n'), /^worker-2 /m);
  });
  const status = ['node', 'ls', '--format', '{{.Hostname}} {{.Status}}'];
  assert.match(await lab.swarmctl('manager', ...status), /worker-2 Down/);
  await serves('worker-1');
  await lab.verb('restart', 'worker-2');
  await converges(async () => {
    assert.match(await lab.swarmctl('manager', ...status), /worker-2 Ready/);
  });
  await serves('worker-2');
});

test('containers that are to run always run again, on every kind of network', {
  skip,
}, async () => {
  const states = ['ps', '-a', '--format', '{{.Names}} {{.State}}', '--filter', 'name=on'];
  const names = Object.keys(STANDALONE);
  await converges(async () => {
    // The ids in the names of tasks may have any letters.
    const rows = lines(await lab.swarmctl('worker-2', ...states)).filter(
      (row) => !row.startsWith('web.'),
    );
    const wanted = [...names.map((name) => `${name} running`), 'once exited'];
    assert.deepEqual(rows.sort(), wanted.sort());
  });
  const address = ['-f', '{{.NetworkSettings.Networks.open.IPAddress}}', 'on-overlay'];
  assert.equal(await lab.swarmctl('worker-2', 'inspect', ...address), '10.77.0.77');
  await lab.swarmctl('worker-2', 'exec', 'on-several', 'wget', '-qO-', 'http://on-overlay/');
  await lab.swarmctl('worker-2', 'rm', '-f', 'once', ...names);
  await lab.swarmctl('manager', 'network', 'rm', 'open');
});

test('swarmd shutdown loses no request, and the node is down at once', { skip }, async (t) => {
  assert.notDeepEqual(await containers('worker-1'), []);
  const traffic = new Traffic(lab, { hosts: ['manager', 'worker-2'], port: 8080 });
  t.after(() => traffic.stop());
  await lab.exec('worker-1', 'swarmd', 'shutdown');
  assert.doesNotMatch(await lab.exec('worker-1', 'ps', '-e'), /httpd|containerd$/m);
  await lab.verb('poweroff', 'worker-1');
  const status = ['node', 'inspect', '-f', '{{.Status.State}}: {{.Status.Message}}', 'worker-1'];
  assert.equal(await lab.swarmctl('manager', ...status), 'down: host was shut down');
  assert.deepEqual((await traffic.stop()).failed, []);
  await lab.verb('restart', 'worker-1');
  await serves('worker-1');
});

test('drain moves tasks away, and a drained node still answers', { skip }, async () => {
  await lab.swarmctl('manager', 'node', 'update', '--availability', 'drain', 'manager');
  await converges(async () => assert.deepEqual(await containers('manager'), []));
  await serves('manager');
  await lab.swarmctl('manager', 'node', 'update', '--availability', 'active', 'manager');
});

test('a short storm leaves no difference between the hosts and the store', { skip }, async () => {
  const strike = (kind: FaultKind, host: string) => ({ kind, host, seed: 1 });
  const strikes = [strike('daemon', 'worker-1'), strike('container', 'worker-2')];
  const rounds = [{ strikes, holdMs: 0 }];
  assert.deepEqual(await runStorm({ lab, onRound: () => {} }, rounds), []);
});
