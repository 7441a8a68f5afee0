import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, Lab, logText, skipReason } from '../harness.ts';

const ALL_LOGS = { stdout: true, stderr: true, follow: false };

test('a host shutdown uses each stop signal and timeout, and keeps the restart policies', {
  skip: skipReason,
}, async (t) => {
  const lab = await Lab.open();
  t.after(() => lab.close());
  const run = async (Name: string, exitCode: number, more = {}) => {
    const script = `trap "exit ${exitCode}" USR1; echo ready; while :; do sleep 600 & wait; done`;
    const body = { Image: 'busybox', Cmd: ['sh', '-c', script], StopSignal: 'USR1', ...more };
    const { id } = await lab.engine.create({ ...body, HostConfig: { RestartPolicy: { Name } } });
    await lab.engine.startContainer(id);
    await eventually(async () => (await logText(lab.engine.logs(id, ALL_LOGS))) !== '');
    return id;
  };
  const ids = await Promise.all([
    run('no', 5, { StopSignal: 'TERM', StopTimeout: 777 }),
    run('always', 0),
    run('unless-stopped', 0),
    run('on-failure', 3),
    run('on-failure', 0),
    run('no', 4),
  ]);
  const states = () => ids.map((id) => lab.engine.get(id).state);
  const stopped = lab.engine.shutDown(() => true);
  // The container that ignores its signal holds up no other.
  await eventually(() => states().filter(({ pid }) => pid > 0).length === 1);
  await eventually(() => lab.clock.expire(777_000));
  await stopped;
  assert.deepEqual(
    states().map(({ exitCode }) => exitCode),
    [137, 0, 0, 3, 0, 4],
  );
  await assert.rejects(lab.engine.startContainer(ids[0] ?? ''), /the host is shutting down/);

  await lab.restartEngine();
  const expected = 'exited,running,running,running,exited,exited';
  await eventually(() => `${states().map(({ status }) => status)}` === expected);
});
