import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { after, before, describe, it } from 'node:test';
import { statFields } from '../../../../common/system/process/process-stat.ts';
import { eventually, Lab, skipReason } from './harness.ts';

const TIMEOUT_MS = 555_000;
/** Each blocks in `sleep 777`. */
const SCRIPTS = [
  'sleep 777 || exit 1',
  'sleep 777 | cat | cat || exit 1',
  `sh -c 'sleep 777; true'; true`,
  'sleep 777 & wait',
  'setsid sleep 777; true',
  'until sleep 777; do sleep 1; done',
  'sleep 777; echo >/continued; /bin/touch /continued',
];

describe('a command that times out under a PID 1 that does not reap', { skip: skipReason }, () => {
  let lab: Lab;
  const alive = setInterval(() => {}, 1000);
  before(async () => {
    lab = await Lab.open();
  });
  after(async () => {
    clearInterval(alive);
    await lab?.close();
  });

  /** From the container's own /proc, which also lists zombies. */
  const processesOf = async (id: string) => {
    const proc = `/proc/${lab.engine.get(id).state.pid}/root/proc`;
    const pids = (await readdir(proc)).filter((name) => Number(name) > 1);
    const read = (pid: string, file: string) =>
      readFile(`${proc}/${pid}/${file}`, 'utf8').catch(() => '');
    return Promise.all(
      pids.map(
        async (pid) => `${statFields(await read(pid, 'stat'))(3)} ${await read(pid, 'cmdline')}`,
      ),
    );
  };

  const timeOut = async (id: string) => {
    await eventually(async () => (await processesOf(id)).includes('S sleep\u0000777\u0000'));
    await eventually(() => lab.clock.expire(TIMEOUT_MS));
  };

  /** The shim reaps the exec's own process, a moment after the others are gone. */
  const assertNothingLeft = async (id: string) => {
    await eventually(() => lab.events.some((one) => one.id === id && one.action === 'exec_die'));
    assert.deepEqual(await processesOf(id), []);
    assert.ok(!existsSync(`/proc/${lab.engine.get(id).state.pid}/root/continued`));
    await lab.engine.remove(id, { force: true, volumes: true });
  };

  for (const script of SCRIPTS) {
    it(`leaves nothing of the health check: ${script}`, async () => {
      const Healthcheck = {
        Test: ['CMD-SHELL', script],
        Timeout: TIMEOUT_MS * 1e6,
        Interval: 3_600e9,
        Retries: 1,
      };
      const { id } = await lab.engine.create(
        { Image: 'busybox', Cmd: ['sleep', '600'], Healthcheck },
        {},
      );
      await lab.engine.startContainer(id);
      await eventually(() => lab.clock.expire(3_600_000));
      await timeOut(id);
      await eventually(() => lab.engine.get(id).state.health === 'unhealthy');
      await assertNothingLeft(id);
    });
  }

  it('leaves nothing of a hook', async () => {
    const { id } = await lab.engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    await lab.engine.startContainer(id);
    const hooks = [{ command: ['sh', '-c', 'sleep 777 || exit 1'] }];
    const signal = new AbortController().signal;
    const run = lab.engine.runHooks(id, { phase: 'post-start', hooks, timeoutMs: 1_000, signal });
    await assert.rejects(run, /timed out/);
    await assertNothingLeft(id);
  });
});
