import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { consumeSupervisionEnv } from '../../../../swarmd/supervision/supervision.ts';
import { Supervisor } from '../../../../swarmd/supervision/supervisor.ts';

const PID = 42;

/** What systemd hears from a supervisor that `env` is for; `pass` lets time pass. */
function supervised(env: NodeJS.ProcessEnv) {
  const heard: string[] = [];
  let due = () => {};
  const waits: number[] = [];
  const supervisor = new Supervisor(
    {
      clock: {
        setTimer(ms, fn) {
          waits.push(ms);
          due = fn;
          return { cancel: () => {} };
        },
      },
      logger: silentLogger,
      monotonicUs: () => 123n,
      send: (socket, text) => void heard.push(`${socket} ${text}`),
    },
    consumeSupervisionEnv(env, PID),
  );
  return { supervisor, heard, waits, pass: () => due() };
}

test('systemd is told of start, reload, end and state, each once', () => {
  const { supervisor, heard } = supervised({ NOTIFY_SOCKET: '@here' });
  supervisor.status('Not in a swarm: nothing\nREADY=1');
  supervisor.status('Not in a swarm: nothing\nREADY=1');
  supervisor.ready();
  supervisor.reloading();
  supervisor.ready();
  supervisor.stopping();
  assert.deepEqual(heard, [
    '@here STATUS=Not in a swarm: nothing READY=1',
    '@here READY=1',
    '@here RELOADING=1\nMONOTONIC_USEC=123',
    '@here READY=1',
    '@here STOPPING=1',
  ]);
});

test('the watchdog hears twice in its time, from the start on', () => {
  const env = { NOTIFY_SOCKET: '/n', WATCHDOG_USEC: '30000000', WATCHDOG_PID: String(PID) };
  const { supervisor, heard, waits, pass } = supervised(env);
  assert.deepEqual(waits, []);
  supervisor.ready();
  pass();
  pass();
  assert.deepEqual(heard, ['/n READY=1', '/n WATCHDOG=1', '/n WATCHDOG=1']);
  assert.deepEqual(waits, [15_000, 15_000, 15_000]);
});

test('the stop timeout is extended again before each extension runs out', () => {
  const { supervisor, heard, waits, pass } = supervised({ NOTIFY_SOCKET: '/n' });
  supervisor.extendStopTimeout();
  pass();
  assert.deepEqual(heard, Array(2).fill('/n EXTEND_TIMEOUT_USEC=30000000'));
  assert.deepEqual(waits, [10_000, 10_000]);
});

test('nobody is told where nobody asked, or where another process is meant', () => {
  const env = { WATCHDOG_USEC: '1000', WATCHDOG_PID: '1', LISTEN_PID: '1', LISTEN_FDS: '2' };
  assert.deepEqual(consumeSupervisionEnv({ ...env }, PID).passed, []);
  const { supervisor, heard, waits } = supervised(env);
  supervisor.ready();
  assert.deepEqual([heard, waits], [[], []]);
});

test('programs that the daemon starts are not told that they are meant', () => {
  const env = { PATH: '/bin', NOTIFY_SOCKET: '/n', WATCHDOG_USEC: '1', LISTEN_FDNAMES: 'x' };
  consumeSupervisionEnv(env, PID);
  assert.deepEqual(env, { PATH: '/bin' });
});
