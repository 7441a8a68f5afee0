import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { copyFile, mkdtemp, readlink, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { UPGRADE_CHECK_MS } from '../../../../worker/runtime/runtime.ts';
import { demultiplexed, eventually, Lab, logText, skipReason } from './harness.ts';

const PATH = process.env['PATH'] ?? '';
/** Above containerd's default timeout for loading a shim. */
const SHIM_STALL_MS = 8_000;
const ECHO_SIGNALS = [
  'sh',
  '-c',
  'trap "echo got" USR1; trap "exit 7" TERM; echo up; while :; do sleep 9 & wait; done',
];

/** Each directory on the PATH that has a containerd, the machine's first. SWARM_RUNTIMES adds a newer one. */
const installed = PATH.split(':').filter((dir) => existsSync(join(dir, 'containerd')));
const releases = [...new Set(installed.map((dir) => realpathSync(dir)))].reverse();

describe('an upgrade of containerd', { skip: skipReason }, () => {
  let tools: string;
  let lab: Lab;
  const running = new Map<string, number>();
  // A daemon has servers that keep it alive; this process would have nothing to wait for.
  const alive = setInterval(() => {}, 1000);

  /** Replaces the files by renaming, as a package manager does. */
  const install = async (step: number) => {
    for (const name of ['containerd-shim-runc-v2', 'containerd']) {
      await copyFile(join(releases[step] ?? releases.at(-1)!, name), join(tools, 'new'));
      await rename(join(tools, 'new'), join(tools, name));
    }
  };
  const containerdPid = () => readFileSync(join(lab.dir, 'run/containerd.pid'), 'utf8').trim();
  const runsInstalled = async () =>
    (await readlink(`/proc/${containerdPid()}/exe`).catch(() => '')) === join(tools, 'containerd');
  const logs = (id: string) =>
    logText(lab.engine.logs(id, { stdout: true, stderr: true, follow: false }));

  const startOne = async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ECHO_SIGNALS }, {});
    await lab.engine.startContainer(id);
    await eventually(async () => (await logs(id)) === 'up\n');
    running.set(id, lab.engine.get(id).state.pid);
  };

  const checkSurvivors = async () => {
    assert.ok(await runsInstalled(), 'the old containerd still runs');
    const version = execFileSync('containerd', ['--version']).toString();
    await eventually(() => version.includes(lab.engine.runtimeInfo().containerdVersion || '?'));
    for (const [id, pid] of running) {
      assert.equal(lab.engine.get(id).state.pid, pid);
      const before = await logs(id);
      const exec = await lab.engine.execCreate(id, { Cmd: ['kill', '-USR1', '1'] });
      await demultiplexed((await lab.engine.execStart(exec, { detach: false }))!);
      await eventually(async () => (await logs(id)) === `${before}got\n`);
    }
  };

  before(async () => {
    tools = await mkdtemp(join(tmpdir(), 'swarm-tools-'));
    await install(0);
    process.env['PATH'] = `${tools}:${PATH}`;
    lab = await Lab.open();
    await startOne();
  });
  after(async () => {
    process.env['PATH'] = PATH;
    clearInterval(alive);
    await lab?.close();
    await rm(tools, { recursive: true, force: true });
  });

  it('is not assumed at a restart of the daemon', async () => {
    const pid = containerdPid();
    await lab.restartEngine();
    await lab.engine.runtime.applyUpgrades();
    assert.equal(containerdPid(), pid);
  });

  it('is applied before the next container starts', async () => {
    await install(1);
    let isStarting = true;
    const started = startOne().finally(() => {
      isStarting = false;
    });
    // No call fails meanwhile.
    const keepAsking = async () => {
      while (isStarting) await lab.engine.runtime.tasks.defined({ none: 'none' });
    };
    await Promise.all([started, keepAsking()]);
    await checkSurvivors();
  });

  it('is applied when the daemon starts', async () => {
    await lab.engine.stop();
    await install(2);
    lab.engine = lab.newEngine();
    await lab.engine.start();
    await checkSurvivors();
  });

  it('is put off while the new binary does not run, or would kill containers', async () => {
    const pid = containerdPid();
    for (const script of ['exit 127', 'echo containerd v0.9.0']) {
      await writeFile(join(tools, 'new'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
      await rename(join(tools, 'new'), join(tools, 'containerd'));
      await lab.engine.runtime.applyUpgrades();
      assert.equal(containerdPid(), pid);
    }
  });

  it('is applied by an idle daemon, and an attached exec goes on', async () => {
    const [id] = running.keys();
    const Cmd = ['sh', '-c', 'echo on; read word; echo $word; exit 3'];
    const exec = await lab.engine.execCreate(id!, { Cmd, AttachStdin: true, AttachStdout: true });
    const stream = (await lab.engine.execStart(exec, { detach: false }))!;
    await eventually(() => stream.read() !== null);
    await install(3);
    await eventually(() => {
      lab.clock.expire(UPGRADE_CHECK_MS);
      return runsInstalled();
    });
    await lab.engine.runtime.applyUpgrades();
    await checkSurvivors();
    stream.write('still\n');
    assert.equal((await demultiplexed(stream)).stdout, 'still\n');
    assert.equal(lab.engine.execInspect(exec).ExitCode, 3);
  });

  it('keeps a container whose shim is slow, as on an overloaded host', async () => {
    const [pid] = running.values();
    const shim = Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
    await install(4);
    process.kill(shim, 'SIGSTOP');
    setTimeout(() => process.kill(shim, 'SIGCONT'), SHIM_STALL_MS);
    await lab.engine.runtime.applyUpgrades();
    await checkSurvivors();
  });

  it('keeps the exit codes of containers under old shims', async () => {
    await startOne();
    for (const id of running.keys()) {
      await lab.engine.stopContainer(id);
      assert.equal(lab.engine.get(id).state.exitCode, 7);
    }
  });
});
