import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { statFields } from '../../../../common/system/process/process-stat.ts';
import type { HostConfig } from '../../../../worker/engine/types.ts';
import { RUNC_ROUND_MS } from '../../../../worker/runtime/containerd/hung-runc.ts';
import { SHIM_TIMEOUT_MS } from '../../../../worker/runtime/task.ts';
import { eventually as untilDone } from '../../../support/eventually.ts';
import { demultiplexed, eventually, Lab, logText, skipReason } from './harness.ts';

const STREAMS = { stdout: true, stderr: true };
const STUBBORN = ['sh', '-c', 'trap "" TERM; echo ready; while true; do sleep 1; done'];
const CHECK_MS = 555_000;
const KILLED = ['exited', 137];

describe('a container whose runtime dies', { skip: skipReason }, () => {
  const path = process.env['PATH'] ?? '';
  let tools: string;
  let lab: Lab;
  // A daemon has servers that keep it alive; this process would have nothing to wait for.
  const alive = setInterval(() => {}, 1000);

  before(async () => {
    tools = await mkdtemp(join(tmpdir(), 'swarm-tools-'));
    const brokenRunc = `[ -e "$0.broken" ] && exit 1\nPATH='${path}' exec runc "$@"\n`;
    const hungRunc = '[ -e "$0.hang" ] && mv "$0.hang" "$0.hung" && kill -STOP $$\n';
    await writeFile(join(tools, 'runc'), `#!/bin/sh\n${hungRunc}${brokenRunc}`);
    await chmod(join(tools, 'runc'), 0o755);
    process.env['PATH'] = `${tools}:${path}`;
    lab = await Lab.open();
  });
  after(async () => {
    process.env['PATH'] = path;
    clearInterval(alive);
    await lab?.close();
    await rm(tools, { recursive: true, force: true });
  });

  const started = async (hostConfig: HostConfig = {}, Cmd = STUBBORN) => {
    const body = { Image: 'busybox', Cmd, HostConfig: hostConfig };
    const { id } = await lab.engine.create(body, {});
    await lab.engine.startContainer(id);
    const logs = () => logText(lab.engine.logs(id, { ...STREAMS, follow: false }));
    await eventually(async () => (await logs()) === 'ready\n');
    return id;
  };

  const pidOf = (id: string) => lab.engine.get(id).state.pid;

  const signalShim = async (id: string, signal: string) => {
    const parent = Number(statFields(await readFile(`/proc/${pidOf(id)}/stat`, 'utf8'))(4));
    assert.match(await readFile(`/proc/${parent}/cmdline`, 'utf8'), /containerd-shim/);
    process.kill(parent, signal);
  };
  const killShim = (id: string) => signalShim(id, 'SIGKILL');

  const killContainerd = async (signal = 'SIGKILL') => {
    process.kill(Number(await readFile(join(lab.dir, 'run/containerd.pid'), 'utf8')), signal);
  };

  const state = (id: string) => {
    const { exitCode, status } = lab.engine.get(id).state;
    return [status, exitCode];
  };

  /** It has ended as if it was killed, starts again, and leaves nothing. */
  const recovers = async (id: string) => {
    await eventually(() => lab.engine.get(id).state.status === 'exited');
    assert.deepEqual(state(id), KILLED);
    assert.deepEqual(await lab.engine.runtime.tasks.list(), []);
    assert.equal(await lab.engine.startContainer(id), true);
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  };

  const isGone = async (id: string) => {
    assert.equal(lab.netdriver.sandbox(id), undefined);
    assert.ok(!(await readFile('/proc/self/mounts', 'utf8')).includes(id));
    // containerd still clears away what it has removed.
    const files = await untilDone(() => readdir(lab.dir, { recursive: true }));
    for (const file of files) assert.notEqual(basename(file), id);
    for (const root of await readdir('/sys/fs/cgroup')) {
      assert.ok(!existsSync(join('/sys/fs/cgroup', root, basename(lab.dir), id)));
    }
  };

  const timesOut = async (call: Promise<unknown>) => {
    const failed = assert.rejects(call, { code: 'SWM_TIMEOUT' });
    await eventually(() => lab.clock.expire(SHIM_TIMEOUT_MS));
    await failed;
  };

  const withHungRunc = async (work: () => Promise<unknown>) => {
    await writeFile(join(tools, 'runc.hang'), '');
    const done = work();
    await eventually(() => existsSync(join(tools, 'runc.hung')));
    await rm(join(tools, 'runc.hung'));
    for (const _ of ['seen', 'killed']) await eventually(() => lab.clock.expire(RUNC_ROUND_MS));
    await done;
  };

  const deaths: Record<string, (id: string) => Promise<unknown>> = {
    'its shim, while it runs': killShim,
    'its shim, while it is paused': async (id) => {
      await lab.engine.pause(id);
      await killShim(id);
    },
    'its shim, while it is being stopped': async (id) => {
      const stopped = lab.engine.stopContainer(id, { timeout: 600 });
      await killShim(id);
      assert.equal(await stopped, true);
    },
    'its shim, just before it is stopped': async (id) => {
      await killShim(id);
      assert.equal(await lab.engine.stopContainer(id, { timeout: 600 }), true);
    },
    'containerd and its shim': (id) => Promise.all([killShim(id), killContainerd()]),
    'containerd and its first process': async (id) => {
      await killContainerd();
      process.kill(pidOf(id), 'SIGKILL');
    },
    'its shim, while the daemon is down': async (id) => {
      const pid = pidOf(id);
      await killShim(id).then(() => lab.engine.stop());
      await eventually(() => !existsSync(`/proc/${pid}`));
      lab.engine = lab.newEngine();
      await lab.engine.start();
      assert.deepEqual(state(id), KILLED);
    },
    'its shim hangs, with a process of exec, and it is stopped': async (id) => {
      const exec = await lab.engine.execCreate(id, { Cmd: ['sleep', '600'] });
      await lab.engine.execStart(exec, { detach: true });
      await signalShim(id, 'SIGSTOP');
      assert.equal(await lab.engine.stopContainer(id, { timeout: 0 }), true);
    },
    'its shim hangs while it is paused, and it is stopped': async (id) => {
      await lab.engine.pause(id);
      await signalShim(id, 'SIGSTOP');
      await timesOut(lab.engine.unpause(id));
      await timesOut(lab.engine.update(id, { PidsLimit: 100 }));
      assert.equal(await lab.engine.stopContainer(id, { timeout: 0 }), true);
    },
    'runc hangs, when it is stopped': (id) =>
      withHungRunc(() => lab.engine.stopContainer(id, { timeout: 0 })),
    'runc, when it is stopped': async (id) => {
      await writeFile(join(tools, 'runc.broken'), '');
      await lab.engine.stopContainer(id, { timeout: 0 });
      await rm(join(tools, 'runc.broken'));
      await lab.engine.startContainer(id);
      await lab.engine.stopContainer(id, { timeout: 0 });
    },
  };
  for (const [name, die] of Object.entries(deaths)) {
    it(`ends and can be started again: ${name}`, async () => {
      const id = await started();
      await die(id);
      await recovers(id);
    });
  }

  it('has not ended by itself when its shim dies, unlike when it is killed', async () => {
    const [lost, killed] = [await started(), await started()];
    await killShim(lost);
    await lab.engine.kill(killed);
    await lab.engine.wait(lost, 'not-running');
    assert.deepEqual(
      [lost, killed].map((id) => lab.engine.get(id).state.lostWith),
      ['runtime', undefined],
    );
    for (const id of [lost, killed]) await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('tells whoever looks at it or works in it', async () => {
    const id = await started();
    const { engine } = lab;
    const attached = await engine.attach(id, {
      stdin: false,
      ...STREAMS,
      logs: true,
      stream: true,
    });
    const output = demultiplexed(attached);
    const followed = logText(engine.logs(id, { ...STREAMS, follow: true }));
    const exec = await engine.execCreate(id, { Cmd: ['sleep', '600'], AttachStdout: true });
    const answer = demultiplexed((await engine.execStart(exec, { detach: false }))!);
    await eventually(() => engine.execInspect(exec).Pid !== 0);
    const exit = engine.wait(id, 'next-exit');
    await killShim(id);
    await assert.rejects(engine.pause(id), { code: 'SWM_CONFLICT', message: /is not running$/ });
    assert.deepEqual(await exit, { exitCode: 137 });
    assert.equal((await output).stdout, 'ready\n');
    assert.equal(await followed, 'ready\n');
    await answer;
    assert.equal(engine.execInspect(exec).ExitCode, 137);
    await recovers(id);
  });

  it('is seen to end, with its exit code, under a shim that hung before the daemon started', async () => {
    const Cmd = ['sh', '-c', 'trap "exit 3" USR1; echo ready; sleep 600 & wait'];
    const id = await started({}, Cmd);
    await signalShim(id, 'SIGSTOP');
    await lab.restartEngine();
    await lab.engine.kill(id, 'SIGUSR1');
    assert.deepEqual(await lab.engine.wait(id, 'not-running'), { exitCode: 3 });
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });

  it('is known to be paused when its shim does that late', async () => {
    const id = await started();
    await signalShim(id, 'SIGSTOP');
    await timesOut(lab.engine.pause(id));
    await signalShim(id, 'SIGCONT');
    await eventually(() => lab.engine.get(id).state.status === 'paused');
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('is unhealthy when its shim begins to hang during a check', async () => {
    const Test = ['CMD', 'sleep', '600'];
    const Healthcheck = { Test, Interval: 1e6, Timeout: CHECK_MS * 1e6, Retries: 1 };
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: STUBBORN, Healthcheck }, {});
    await lab.engine.startContainer(id);
    await eventually(() => lab.clock.isWaitedFor(CHECK_MS));
    await signalShim(id, 'SIGSTOP');
    lab.clock.expire(CHECK_MS);
    await eventually(() => lab.clock.expire(SHIM_TIMEOUT_MS));
    await eventually(() => lab.engine.get(id).state.health === 'unhealthy');
    await signalShim(id, 'SIGCONT');
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('stays healthy while the runtime cannot run its check, and tells why', async () => {
    const Healthcheck = { Test: ['CMD', 'true'], Interval: 20e6, Retries: 1 };
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: STUBBORN, Healthcheck }, {});
    const current = () => lab.engine.get(id);
    await lab.engine.startContainer(id);
    await eventually(() => current().state.health === 'healthy');
    const isNoticed = () => Boolean(current().probeError) || current().state.health !== 'healthy';
    await writeFile(join(tools, 'runc.broken'), '');
    await eventually(isNoticed).finally(() => rm(join(tools, 'runc.broken')));
    assert.equal(current().state.health, 'healthy');
    assert.match(current().probeError ?? '', /did not terminate successfully/);
    await eventually(() => !isNoticed());
    await lab.engine.remove(id, { force: true, volumes: true });
  });

  it('goes on while a containerd that hangs is replaced', async () => {
    const id = await started();
    const pid = pidOf(id);
    await killContainerd('SIGSTOP');
    assert.ok((await lab.engine.runtime.tasks.pids(id)).includes(pid));
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });

  it('runs again when it is to run always', async () => {
    const id = await started({ RestartPolicy: { Name: 'always' } });
    const pid = pidOf(id);
    await killShim(id);
    await eventually(() => ![0, pid].includes(pidOf(id)));
    assert.equal(lab.engine.get(id).restartCount, 1);
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });

  it('starts although containerd dies meanwhile', async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    const start = lab.engine.startContainer(id);
    await killContainerd();
    assert.equal(await start, true);
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });

  it('fails to start when runc hangs, and starts the next time', async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    await withHungRunc(() => assert.rejects(lab.engine.startContainer(id), /runc/));
    assert.equal(await lab.engine.startContainer(id), true);
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });

  it('starts when containerd has cleaned up after a start that its daemon did not live to see', async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    await lab.restartEngine();
    const bundle = join(lab.dir, 'run/containerd/io.containerd.runtime.v2.task/swarm', id);
    await mkdir(bundle, { recursive: true });
    await writeFile(join(bundle, 'abandoned'), '');
    const shim = spawn('sh', ['-c', 'read line', 'shim', '-id', id]);
    try {
      const start = lab.engine.startContainer(id);
      await eventually(() => shim.signalCode === 'SIGKILL');
      assert.deepEqual(await readdir(bundle), ['abandoned']);
      await rm(bundle, { recursive: true });
      assert.equal(await start, true);
    } finally {
      shim.kill();
    }
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });

  it('starts where runc was killed half-way before', async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    await lab.engine.startContainer(id);
    await lab.engine.stopContainer(id, { timeout: 0 });
    const bundles = join(lab.dir, 'run/containerd/io.containerd.runtime.v2.task/swarm');
    await mkdir(join(bundles, id, 'rootfs/dev'), { recursive: true });
    const stray = spawn('sleep', ['600']);
    const ended = new Promise((resolve) => stray.once('exit', (_, signal) => resolve(signal)));
    const [root] = (await readdir('/sys/fs/cgroup')).includes('cgroup.procs') ? [''] : ['pids'];
    const group = join('/sys/fs/cgroup', root, basename(lab.dir), id);
    await mkdir(group, { recursive: true });
    await writeFile(join(group, 'cgroup.procs'), `${stray.pid}`);
    await lab.engine.startContainer(id);
    assert.equal(await ended, 'SIGKILL');
    await lab.engine.remove(id, { force: true, volumes: true });
    await isGone(id);
  });
});
