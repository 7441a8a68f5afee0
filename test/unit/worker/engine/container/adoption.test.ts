import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { deferred } from '../../../../../common/async/deferred.ts';
import { Lifecycle } from '../../../../../worker/engine/container/lifecycle.ts';
import { OciRuntimes } from '../../../../../worker/engine/index.ts';
import { EngineDatabase } from '../../../../../worker/engine/record/database.ts';
import { FakeAttacher } from '../fake-attacher.ts';
import { localNetwork } from '../fake-netdriver.ts';
import { eventually, Lab, logText, skipReason } from '../harness.ts';

const ALL_LOGS = { stdout: true, stderr: true, follow: false };

describe('a daemon that restarts', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  it('adopts what runs, with its input, its output and its end', async () => {
    const counting = await lab.engine.create(
      {
        Image: 'busybox',
        Cmd: ['sh', '-c', 'i=0; while true; do echo $i; i=$((i+1)); sleep 0.02; done'],
      },
      { name: 'counting' },
    );
    const talking = await lab.engine.create(
      { Image: 'busybox', Cmd: ['sh', '-c', 'read line; echo got $line; exit 9'], OpenStdin: true },
      { name: 'talking' },
    );
    await lab.engine.startContainer('counting');
    await lab.engine.startContainer('talking');
    const { pid } = lab.engine.get('counting').state;

    await lab.restartEngine();

    const { engine } = lab;
    assert.equal(engine.get('counting').state.status, 'running');
    assert.equal(engine.get('counting').state.pid, pid);
    assert.deepEqual(
      lab.netdriver.adopted.map(({ config }) => config.containerId).sort(),
      [counting.id, talking.id].sort(),
    );
    const exit = engine.wait('talking', 'not-running');
    const stream = await engine.attach('talking', {
      stdin: true,
      stdout: true,
      stderr: true,
      logs: false,
      stream: true,
    });
    stream.resume();
    stream.write('hello\n');
    assert.deepEqual(await exit, { exitCode: 9 });
    assert.equal(await logText(engine.logs('talking', ALL_LOGS)), 'got hello\n');

    const soFar = (await logText(engine.logs('counting', ALL_LOGS))).trim().split('\n').length;
    await eventually(async () => {
      const text = await logText(engine.logs('counting', ALL_LOGS));
      return text.trim().split('\n').length > soFar + 5;
    });
    await engine.kill('counting');
    await engine.wait('counting', 'not-running');
    const numbers = (await logText(engine.logs('counting', ALL_LOGS)))
      .trim()
      .split('\n')
      .map(Number);
    numbers.forEach((number, index) => {
      assert.equal(number, index);
    });
    await engine.remove('counting', { force: false, volumes: true });
    await engine.remove('talking', { force: false, volumes: true });
  });

  it('records how containers ended meanwhile, and starts those that are to run always', async () => {
    const untilTold = 'until rm /tmp/end 2>/dev/null; do sleep 0.02; done; exit 7';
    const { id } = await lab.engine.create(
      { Image: 'busybox', Cmd: ['sh', '-c', untilTold] },
      { name: 'brief' },
    );
    await lab.engine.create(
      {
        Image: 'busybox',
        Cmd: ['sh', '-c', untilTold],
        HostConfig: { RestartPolicy: { Name: 'always' } },
      },
      { name: 'always' },
    );
    await lab.engine.startContainer(id);
    await lab.engine.startContainer('always');
    const pids = [lab.engine.get(id).state.pid, lab.engine.get('always').state.pid];
    await lab.engine.stop();
    for (const pid of pids) await writeFile(`/proc/${pid}/root/tmp/end`, '');
    await eventually(() => pids.every((pid) => !isAlive(pid)));
    lab.engine = lab.newEngine();
    await lab.engine.start();
    const { state } = lab.engine.get('brief');
    assert.equal(state.status, 'exited');
    assert.equal(state.exitCode, 7);
    assert.ok(state.finishedAt >= state.startedAt && state.finishedAt <= Date.now());
    await eventually(() => lab.engine.get('always').state.status === 'running');
    await lab.engine.remove('brief', { force: false, volumes: true });
    await lab.engine.remove('always', { force: true, volumes: true });
  });

  for (const step of ['start', 'clear', 'removeSandbox'] as const) {
    it(`knows the exit code if the previous one died after ${step}`, async (t) => {
      const HostConfig = { RestartPolicy: { Name: 'on-failure' } } as const;
      const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['true'], HostConfig }, {});
      const owner = step === 'removeSandbox' ? lab.netdriver : lab.engine.runtime.tasks;
      const { reached, restore } = hangAfter(t, owner, step);
      void lab.engine.startContainer(id);
      await reached;
      restore();
      await lab.restartEngine();
      await eventually(() => lab.engine.get(id).state.status !== 'running');
      const { status, exitCode, lostWith } = lab.engine.get(id).state;
      assert.deepEqual([status, exitCode, lostWith], ['exited', 0, undefined]);
      await lab.engine.remove(id, { force: false, volumes: true });
    });
  }

  it('adopts a process whose start the previous one did not see', async (t) => {
    const Healthcheck = { Test: ['CMD', 'true'], Interval: 1e7 };
    const { id } = await lab.engine.create(
      { Image: 'busybox', Cmd: ['sleep', '600'], Healthcheck },
      {},
    );
    const { reached } = hangAfter(t, lab.engine.runtime.tasks, 'start');
    void lab.engine.startContainer(id);
    await reached;
    await lab.restartEngine();
    assert.equal(lab.engine.get(id).state.status, 'running');
    assert.ok(lab.netdriver.adopted.some(({ config }) => config.containerId === id));
    await eventually(() => lab.engine.get(id).state.health === 'healthy');
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('starts again what needs the swarm once that is there, and says what it waits for', async () => {
    const attacher = new FakeAttacher();
    lab.engine.setSwarmAttacher(attacher);
    const HostConfig = { NetworkMode: 'overlay', RestartPolicy: { Name: 'unless-stopped' } };
    const body = { Image: 'busybox', Cmd: ['sleep', '600'], HostConfig };
    const { id } = await lab.engine.create(body, {});
    await lab.engine.startContainer(id);

    await loseHost(lab, id);
    await eventually(() => /waiting for network overlay/.test(lab.engine.get(id).state.error));
    assert.equal(lab.engine.get(id).state.status, 'restarting');
    lab.engine.setSwarmAttacher(attacher);
    await eventually(() => lab.engine.get(id).state.status === 'running');
    assert.deepEqual(attacher.calls, ['attach overlay ', 'keep a1']);

    await loseHost(lab, id);
    await eventually(() => lab.engine.get(id).state.status === 'restarting');
    await lab.engine.stopContainer(id);
    lab.engine.setSwarmAttacher(attacher);
    assert.equal(lab.engine.get(id).state.status, 'exited');
    assert.deepEqual(lab.engine.attachments(), []);
    await lab.engine.remove(id, { force: false, volumes: true });
  });

  it('gives back what a container had that left a network while it waited', async () => {
    const attacher = new FakeAttacher();
    lab.engine.setSwarmAttacher(attacher);
    const HostConfig = { NetworkMode: 'overlay', RestartPolicy: { Name: 'always' } };
    const body = { Image: 'busybox', Cmd: ['sleep', '600'], HostConfig };
    const { id } = await lab.engine.create(body, {});
    await lab.engine.startContainer(id);
    await loseHost(lab, id);
    assert.equal(lab.engine.get(id).state.status, 'restarting');
    assert.equal(lab.engine.attachments().length, 1);
    await lab.engine.disconnectNetwork('overlay', id);
    assert.deepEqual(lab.engine.attachments(), []);
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('removes a container with --rm whose daemon died before it could', async ({ mock }) => {
    const body = { Image: 'busybox', Cmd: ['true'], HostConfig: { AutoRemove: true } };
    const { id } = await lab.engine.create(body, {});
    const { mock: removal } = mock.method(Lifecycle.prototype, 'autoRemove', async () => {});
    await lab.engine.startContainer(id);
    await eventually(() => removal.callCount() === 1);
    removal.restore();
    await lab.restartEngine();
    await eventually(() => !lab.engine.list().some((one) => one.id === id));
  });

  it('starts a container again that ended while the disk was full', async ({ mock }) => {
    const HostConfig = { RestartPolicy: { Name: 'always' } };
    const body = { Image: 'busybox', Cmd: ['sleep', '600'], HostConfig };
    const { id } = await lab.engine.create(body, {});
    await lab.engine.startContainer(id);
    const { pid } = lab.engine.get(id).state;
    const { mock: writing } = mock.method(EngineDatabase.prototype, 'putContainer', async () => {
      throw new Error('No space left on device');
    });
    process.kill(pid, 'SIGKILL');
    await eventually(() => {
      const { state } = lab.engine.get(id);
      return state.status === 'running' && state.pid !== pid;
    });
    writing.restore();
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('gives a running container another attachment when the managers lost its own', async () => {
    const attacher = new FakeAttacher();
    lab.engine.setSwarmAttacher(attacher);
    const HostConfig = { NetworkMode: 'overlay' };
    const body = { Image: 'busybox', Cmd: ['sleep', '600'], HostConfig };
    const { id } = await lab.engine.create(body, {});
    await lab.engine.startContainer(id);
    attacher.known.clear();
    await lab.engine.reattach({ id: 'a1', containerId: id });
    assert.deepEqual(attacher.calls, ['attach overlay ', 'attach overlay 10.0.1.9']);
    assert.deepEqual(lab.engine.attachments(), [{ id: 'a2', containerId: id }]);
    assert.equal(lab.netdriver.sandbox(id)?.info.endpoints.length, 1);
    await lab.engine.remove(id, { force: true, volumes: true });
    assert.equal(attacher.calls.at(-1), 'detach a2');
  });

  it('keeps a service’s traffic flowing to what it adopts', async () => {
    const { netdriver } = lab;
    const network = localNetwork('web', 'a'.repeat(64));
    const service = { id: 's', name: 'web', virtualIp: '', aliases: [], ingressPorts: [] };
    const endpoint = { endpointId: 'c'.repeat(64), network, addresses: [], aliases: [], service };
    const { id } = await lab.engine.create(
      { Image: 'busybox', Cmd: ['sleep', '600'] },
      { task: { taskId: 'task', endpoints: [endpoint], files: [] } },
    );
    await lab.engine.startContainer(id);
    await lab.restartEngine();
    assert.equal(netdriver.adopted[0]?.serviceEnabled, true);
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('gets its containerd back when that dies, and loses no container', async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    await lab.engine.startContainer(id);
    // A daemon has servers that keep it alive; this process would have nothing to wait for.
    const alive = setInterval(() => {}, 1000);
    const pidFile = join(lab.dir, 'run/containerd.pid');
    const before = await readFile(pidFile, 'utf8');
    process.kill(Number(before), 'SIGKILL');
    await eventually(async () => (await readFile(pidFile, 'utf8')) !== before);
    const state = lab.engine.get(id).state;
    assert.equal(state.status, 'running');
    const exit = lab.engine.wait(id, 'next-exit');
    await eventually(() =>
      lab.engine.kill(id).then(
        () => true,
        () => false,
      ),
    );
    assert.deepEqual(await exit, { exitCode: 137 });
    clearInterval(alive);
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('removes what was only half made', async () => {
    const { engine } = lab;
    const { runtime } = engine;
    const image = await runtime.images.resolve('busybox');
    const parent = image.config.rootfs.diff_ids[0]!;
    const stray = 'f'.repeat(64);
    const labels = { 'swarm/engine': `${lab.dir}/state` };
    await runtime.snapshots.prepare(stray, parent, { now: Date.now(), labels });
    await runtime.tasks.define(
      stray,
      { process: {}, linux: {} } as never,
      {
        'swarm/engine': `${lab.dir}/state`,
      },
      new OciRuntimes().get('runc'),
    );
    await lab.restartEngine();
    assert.deepEqual(await lab.engine.runtime.snapshots.keys(labels), []);
  });
});

/** The daemon and the container end together; both come back without the managers. */
async function loseHost(lab: Lab, id: string): Promise<void> {
  const { pid } = lab.engine.get(id).state;
  await lab.engine.stop();
  process.kill(pid, 'SIGKILL');
  await eventually(() => !isAlive(pid));
  lab.engine = lab.newEngine();
  await lab.engine.start();
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** The method takes effect and never returns, as if the daemon was killed there. */
function hangAfter(t: TestContext, owner: object, name: string) {
  const methods = owner as Record<string, (...args: unknown[]) => Promise<unknown>>;
  const original = methods[name]?.bind(owner);
  const { promise: reached, resolve } = deferred();
  const { mock } = t.mock.method(methods, name, async (...args: unknown[]) => {
    await original?.(...args);
    resolve();
    await deferred().promise;
  });
  return { reached, restore: () => mock.restore() };
}
