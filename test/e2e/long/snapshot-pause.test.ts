import assert from 'node:assert/strict';
import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, type TestContext, test } from 'node:test';
import { systemClock } from '../../../common/async/clock.ts';
import { deferred } from '../../../common/async/deferred.ts';
import type { SnapshotHook } from '../../../common/data/backups/snapshot.ts';
import { Watchdog } from '../../../worker/engine/data/snapshot/watchdog.ts';
import { freezerState, setFrozen } from '../../../worker/runtime/system/freezer.ts';
import { readOrEmptySync } from '../../../worker/runtime/system/optional-files.ts';
import { DEADLINE_MS, eventually } from '../../support/eventually.ts';
import { kernelLacks } from '../../support/skips.ts';
import type { Fault } from '../../unit/worker/engine/data/snapshot/dying-daemon.ts';
import {
  freezerOfContainer,
  isFrozen,
  removeAll,
  runTask,
  shell,
  signalWatchdog,
  storedSnapshots,
  type Take,
  take,
  volumesDir,
} from '../../unit/worker/engine/data/snapshot/snapshot-lab.ts';
import { Lab, skipReason as skip } from '../../unit/worker/engine/harness.ts';

const DAEMON = new URL(
  `../../unit/worker/engine/data/snapshot/dying-daemon${extname(import.meta.url)}`,
  import.meta.url,
);
/** Far longer than a test may wait. */
const HOUR_MS = 3_600_000;
let lab: Lab;

const snapshot = (options?: Take) => take(lab.engine, ['data'], options);
const hookLog = () => readOrEmptySync(join(volumesDir(lab), 'data/_data/log'));
const inPause = (action: () => void) => () => isFrozen(lab.engine, 'db') && action();

function hooksOf(before = '', after = '', timeoutMs = DEADLINE_MS): SnapshotHook[] {
  const logged = (mark: string, script: string) => [
    'sh',
    '-c',
    `echo -n "${mark}" >>/data/log; ${script}`,
  ];
  return [{ service: 'db', before: logged('(', before), after: logged(')', after), timeoutMs }];
}

/** Stops the watchdog in the pause. The returned function lets the snapshot end. */
async function holdPause(): Promise<() => Promise<unknown>> {
  const held = deferred();
  let isHeld = false;
  const taken = snapshot({
    maxPauseMs: HOUR_MS,
    onProgress: inPause(() => {
      if (!isHeld) signalWatchdog('SIGSTOP');
      isHeld = true;
      held.resolve();
    }),
  });
  await Promise.race([held.promise, taken]);
  return () => {
    signalWatchdog('SIGCONT');
    return taken;
  };
}

/** Hands the containers to a daemon that suffers `fault` in a pause, and takes them back after `action`. */
async function withDyingDaemon(
  fault: Fault,
  options: Take,
  action: (state: () => string, resume: () => Promise<string>) => Promise<void>,
): Promise<void> {
  const freezer = freezerOfContainer(lab.engine, 'db');
  await lab.engine.stop();
  const daemon = fork(DAEMON, [lab.dir, fault, JSON.stringify(options)], { silent: true });
  const closed = once(daemon, 'close');
  let output = '';
  for (const stream of [daemon.stdout, daemon.stderr]) {
    stream?.on('data', (chunk) => {
      output += chunk;
    });
  }
  const resume = () => {
    daemon.kill('SIGCONT');
    return closed.then(() => output);
  };
  try {
    await eventually(() => assert.match(output, /^frozen/m));
    await action(() => freezerState(freezer), resume);
  } finally {
    daemon.kill('SIGKILL');
    await closed;
    lab.engine = lab.newEngine();
    await lab.engine.start();
  }
}

describe('a snapshot', { skip }, () => {
  before(async () => {
    lab = await Lab.open();
  });
  beforeEach(() => runTask(lab.engine, 'db', ['data:/data']));
  afterEach(() => removeAll(lab.engine));
  after(() => lab?.close());

  test('thaws at once when the daemon is killed, and the next one cleans up', async () => {
    const options: Take = { maxPauseMs: HOUR_MS, hooks: hooksOf(), purpose: 'backup' };
    await withDyingDaemon('kill', options, async (state) => {
      await eventually(() => assert.equal(state(), 'thawed'));
      assert.deepEqual([hookLog(), storedSnapshots(lab).length], ['(', 1]);
    });
    await eventually(() => assert.deepEqual([hookLog(), storedSnapshots(lab)], ['()', []]));
  });

  test('thaws at the limit when the daemon is stopped, and is not accepted', () =>
    withDyingDaemon('stop', { maxPauseMs: 5_000, hooks: hooksOf() }, async (state, resume) => {
      await eventually(() => assert.equal(state(), 'thawed'));
      assert.match(await resume(), /exceeded its limit of 5s, so the writers resumed/);
      assert.equal(hookLog(), '()');
    }));

  test("is thawed by the next daemon if the watchdog died too, unlike a user's pause", async () => {
    await runTask(lab.engine, 'paused', ['data:/data']);
    await lab.engine.pause('paused');
    await withDyingDaemon('kill-both', {}, async (state, resume) => {
      await resume();
      assert.equal(state(), 'frozen');
    });
    const stateOf = (name: string) => [
      lab.engine.get(name).state.status,
      isFrozen(lab.engine, name),
    ];
    assert.deepEqual(stateOf('db'), ['running', false]);
    assert.deepEqual(stateOf('paused'), ['paused', true]);
    await snapshot();
  });

  test('is discarded if a writer thaws early, the watchdog dies or it is cancelled', async () => {
    const cancel = new AbortController();
    const faults = [
      [() => setFrozen(freezerOfContainer(lab.engine, 'db'), false), /a writer resumed/],
      [() => signalWatchdog('SIGKILL'), /a writer resumed/],
      [() => cancel.abort(new Error('cancelled')), /cancelled/],
    ] as const;
    for (const [fault, message] of faults) {
      const options = { hooks: hooksOf(), signal: cancel.signal, onProgress: inPause(fault) };
      await assert.rejects(
        snapshot({ ...options, action: () => assert.fail('accepted') }),
        message,
      );
      assert.ok(!isFrozen(lab.engine, 'db'));
    }
    assert.equal(hookLog(), '()()()');
  });

  test('delays operations on its writers until the thaw', async () => {
    const { engine } = lab;
    for (const name of ['stop', 'kill', 'pause', 'unpause', 'start'])
      await runTask(engine, name, ['data:/data']);
    await engine.pause('unpause');
    await engine.kill('start');
    const release = await holdPause();
    let settled = 0;
    const operations = [
      shell(engine, 'db', 'true'),
      engine.update('db', { CpuShares: 512 }),
      engine.stopContainer('stop', { timeout: 0 }),
      engine.kill('kill'),
      engine.pause('pause'),
      engine.unpause('unpause'),
      engine.startContainer('start'),
      runTask(engine, 'new', ['data:/data']),
    ].map((operation) => operation.finally(() => settled++));
    await runTask(engine, 'unrelated', ['other:/data']);
    await shell(engine, 'unrelated', 'true');
    const inThePause = [settled, engine.get('db').state.status];
    await Promise.all([release(), ...operations]);
    assert.deepEqual(inThePause, [0, 'running']);
    assert.ok(isFrozen(engine, 'pause') && !isFrozen(engine, 'unpause'));
  });

  test('fails no health check whose timeout passes in the pause', async (t) => {
    const { engine } = lab;
    const script = 'until test -e /data/go; do sleep 0.1; done';
    const timeoutMs = 2 * HOUR_MS;
    const Healthcheck = {
      Test: ['CMD-SHELL', script],
      Interval: 1e8,
      Timeout: timeoutMs * 1e6,
      Retries: 1,
    };
    await runTask(engine, 'probed', ['data:/data'], { Healthcheck });
    await eventually(() => assert.ok(lab.clock.isWaitedFor(timeoutMs)));
    const release = await holdPause();
    t.mock.method(lab.clock, 'monotonic', () => systemClock.monotonic() + timeoutMs);
    lab.clock.expire(timeoutMs);
    writeFileSync(join(volumesDir(lab), 'data/_data/go'), '');
    await release();
    await eventually(() => assert.equal(engine.get('probed').state.health, 'healthy'));
    assert.ok(!lab.events.some(({ action }) => action.includes('unhealthy')));
  });

  test("tells both hooks the snapshot's purpose", async () => {
    const echo = 'echo -n $SWARM_SNAPSHOT_PURPOSE >>/data/log';
    for (const purpose of ['standby', 'backup'] as const)
      await snapshot({ hooks: hooksOf(echo, echo), purpose });
    assert.equal(hookLog(), '(standby)standby(backup)backup');
  });

  test('reports the failure of a hook, and runs "after" all the same', async () => {
    const noisy = hooksOf('seq 9999; echo the cause; exit 3');
    await assert.rejects(
      snapshot({ hooks: noisy }),
      /"before".* db exited with code 3: .*the cause$/s,
    );
    await assert.rejects(snapshot({ hooks: hooksOf('', 'exit 4') }), /"after".* code 4/);
    const slow = snapshot({ hooks: hooksOf('sleep 7200 | cat', '', HOUR_MS) });
    await eventually(() => assert.ok(hookLog() === '()()(' && lab.clock.expire(HOUR_MS)));
    await assert.rejects(slow, /"before".* timed out after 1h/);
    assert.equal(hookLog(), '()()()');
    await eventually(async () => assert.doesNotMatch(await shell(lab.engine, 'db', 'ps'), /7200/));
  });

  test('skips the hooks of a service that has no running task', async () => {
    await lab.engine.kill('db');
    assert.equal((await snapshot({ hooks: hooksOf() })).pausedMs, 0);
    assert.equal(hookLog(), '');
  });

  test('for a backup holds up no standby, and their hooks do not interleave', async () => {
    const hooks = hooksOf();
    const standby = snapshot({ hooks });
    const action = async (dataOf: (volume: string) => string) => {
      const read = () => readFileSync(join(dataOf('data'), 'log'), 'utf8');
      const first = read();
      await standby;
      await snapshot({ hooks });
      assert.equal(read(), first);
    };
    await snapshot({ hooks, purpose: 'backup', action });
    assert.deepEqual([hookLog(), storedSnapshots(lab)], ['()()()', ['data']]);
  });

  test('for a standby cancels the previous one', async () => {
    let next: Promise<unknown> | undefined;
    await assert.rejects(
      snapshot({
        onProgress: inPause(() => {
          next ??= snapshot();
        }),
      }),
      /interrupted/,
    );
    await next;
  });

  test('is refused for a volume that a move seals meanwhile', async () => {
    const release = await holdPause();
    await lab.engine.volumes.stamps.seal('data', 'transfer');
    await assert.rejects(release(), /being moved/);
  });
});

/** A hybrid host runs containers on v1, and still has a v2 hierarchy. */
const unified = /^\S+ (\S+) cgroup2 /m.exec(readOrEmptySync('/proc/mounts'))?.[1];

test('the watchdog freezes and thaws on cgroup v2', {
  skip: skip || (!unified && kernelLacks('cgroup v2')),
}, async (t: TestContext) => {
  const freezer = { version: 2, dir: `${unified}/swarm-watchdog-${process.pid}` } as const;
  mkdirSync(freezer.dir);
  const child = spawn('sleep', ['3600']);
  t.after(async () => {
    child.kill('SIGKILL');
    await eventually(() => rmdirSync(freezer.dir));
  });
  writeFileSync(join(freezer.dir, 'cgroup.procs'), String(child.pid));
  const pause = async (limitMs: number, action: () => Promise<void>) => {
    const watchdog = new Watchdog({ clock: systemClock });
    await watchdog.ready();
    const { outcome } = await watchdog.pause({ freezers: [freezer], paused: [], limitMs }, action);
    await eventually(() => assert.equal(freezerState(freezer), 'thawed'));
    return outcome;
  };
  assert.equal(await pause(HOUR_MS, async () => {}), 'held');
  assert.equal(await pause(50, () => deferred().promise), 'expired');
  assert.equal(await pause(HOUR_MS, async () => setFrozen(freezer, false)), 'broken');
});
