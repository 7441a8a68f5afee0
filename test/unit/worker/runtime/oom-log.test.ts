import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OomLog } from '../../../../worker/runtime/system/oom-log.ts';

const ID = 'a'.repeat(64);
const scope = (id: string) => `/app.slice/swarm-${id}.scope`;
const summary = (victim: string, limited = victim) =>
  `oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=/,mems_allowed=0,oom_memcg=${limited},task_memcg=${victim},task=dd,pid=77,uid=0`;
const killed = (pid: number, cause = 'Memory cgroup out of memory') =>
  `${cause}: Killed process ${pid} (dd) total-vm:67812kB`;

function kernelLog() {
  const unread: string[] = [];
  let sequence = 0;
  const write = (text: string, priority = 6) =>
    unread.push(`${priority},${sequence++},1000,-;${text}\n`);
  return { log: new OomLog(() => unread.shift()), write };
}

test('an OOM kill counts for the run in which it happened', async () => {
  const { log, write } = kernelLog();
  const first = { id: ID, pid: 10, since: await log.position() };
  write(summary(scope('b'.repeat(64)), scope(ID)));
  write(summary(scope(ID)), 14);
  assert.equal(await log.hasKilled(first), false, "another container's, and a program's line");
  write(summary(`${scope(ID)}/child`));
  write(killed(77));
  assert.equal(await log.hasKilled(first), true);
  assert.equal(await log.hasKilled({ id: ID, pid: 77, since: await log.position() }), false);
  assert.equal(await log.hasKilled({ id: ID, pid: 20, since: undefined }), false);
});

test('the first process is recognized without the rate-limited summary', async () => {
  for (const cause of [undefined, 'Out of memory', 'Out of memory (oom_kill_allocating_task)']) {
    const { log, write } = kernelLog();
    write(killed(10, cause), 3);
    assert.equal(await log.hasKilled({ id: ID, pid: 1, since: 0 }), false);
    for (const since of [0, undefined])
      assert.equal(await log.hasKilled({ id: ID, pid: 10, since }), true);
  }
});
