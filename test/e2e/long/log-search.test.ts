// @covers manager/workloads/logbroker worker/agent/logs worker/engine/logs swarmctl/monitor/logs

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { get } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { after, before, type TestContext, test } from 'node:test';
import { setInterval } from 'node:timers/promises';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** `--grep` over 1 GB in a removed task's log. Each test reports the daemon's figures. */
const skip = noLab;
const MANAGER = 'manager';
const MB = 1_000_000;
const LOG_MB = 1_000;
const GROWTH_MAX_MB = 200;
const STALL_MAX_MS = 250;
const SAMPLE_MS = 250;
let lab: Lab;

const swarmctl = (line: string) => lab.swarmctl(MANAGER, ...line.split(' '));
const searchOf = (pattern: string) => ['service', 'logs', '--raw', '--grep', pattern, 'big'];
const search = (pattern: string) => lab.trySwarmctl(MANAGER, ...searchOf(pattern));

/** 1 MB of requests, and one line of the longest kind, on which nested repetition backtracks. */
function block(): Buffer {
  const record = (log: string) =>
    `${JSON.stringify({ log, stream: 'stdout', time: new Date().toISOString().replace('Z', '000000Z') })}\n`;
  let text = record('the needle\n') + record(`${'a'.repeat(16_000)}!\n`);
  for (let id = 0; text.length < MB; id++)
    text += record(
      `10.0.1.7 - - "GET /orders/${id} HTTP/1.1" 200 5120 "-" "Mozilla/5.0 (X11; Linux x86_64)"\n`,
    );
  return Buffer.from(text);
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--task-log-max-size 2g --task-log-service-size 2g';
  lab = await Lab.up({ workers: 0 });
  await swarmctl(`service create --name big --stop-signal KILL ${image('busybox')} sleep 1d`);
  const id = await swarmctl('ps -q --no-trunc');
  const file = await open(lab.stateFile(MANAGER, `containers/${id}/${id}-json.log`), 'a');
  const data = block();
  for (let written = 0; written < LOG_MB; written++) await file.appendFile(data);
  await file.close();
  await swarmctl('service scale big=0');
  await converges(async () => assert.equal(await swarmctl('ps -aq'), ''));
});
after(() => lab?.down());

async function scrape() {
  const socketPath = lab.socket(MANAGER).replace('unix://', '');
  const [response] = await once(get({ socketPath, path: '/metrics' }), 'response');
  const text = await textOf(response);
  const value = (name: string) => Number(new RegExp(`^${name} (.+)$`, 'm').exec(text)?.[1]);
  return {
    rssMb: value('process_resident_memory_bytes') / MB,
    delayMs: value('swarm_event_loop_delay_max_seconds') * 1000,
    workMs: value('swarm_event_loop_work_max_seconds') * 1000,
  };
}

/** Samples the daemon during `work`, which searches `megabytes`. */
async function measured<T>(t: TestContext, megabytes: number, work: () => Promise<T>): Promise<T> {
  const { rssMb: rest } = await scrape();
  const samples = [await scrape()];
  const begin = performance.now();
  let seconds = 0;
  const result = work().finally(() => {
    seconds = (performance.now() - begin) / 1000;
  });
  result.catch(() => {});
  for await (const _ of setInterval(SAMPLE_MS)) {
    samples.push(await scrape());
    if (seconds > 0) break;
  }
  const peak = (key: keyof (typeof samples)[number]) =>
    Math.round(Math.max(...samples.map((one) => one[key])));
  t.diagnostic(
    `${seconds.toFixed(1)} s, ${Math.round(megabytes / seconds)} MB/s, RSS ${Math.round(rest)} to ${peak('rssMb')} MB, ` +
      `longest stall ${peak('workMs')} ms (${peak('delayMs')} ms with CPU waits and GC)`,
  );
  assert.ok(peak('rssMb') - rest < GROWTH_MAX_MB, 'the memory grew');
  assert.ok(peak('workMs') < STALL_MAX_MS, 'the event loop stalled');
  return result;
}

for (const pattern of ['no such text', '(?i)NEEDLE$', '^(a+)+$|needle']) {
  test(`one search for ${pattern}`, { skip }, async (t) => {
    const { code, stdout, stderr } = await measured(t, LOG_MB, () => search(pattern));
    assert.deepEqual(
      [code, lines(stdout).length],
      [0, /needle/i.test(pattern) ? LOG_MB : 0],
      stderr,
    );
  });
}

test('a pattern that only backtracking can match is refused', { skip }, async (t) => {
  const { code, stderr } = await measured(t, 0, () => search('^(a+)+\\1$'));
  assert.match(stderr, /grep: .* over the limit.*Simplify the pattern/s);
  assert.equal(code, 1);
});

test('searches take turns, beside clients that read nothing or vanish', { skip }, async (t) => {
  const stuck = ['.', 'aaa'].map((pattern) =>
    lab.talk(
      MANAGER,
      'bash',
      '-c',
      'echo $$; exec swarmctl "$@" > >(exec tail --pid=$$ -f /dev/null)',
      'bash',
      ...searchOf(pattern),
    ),
  );
  const results = await measured(t, 4 * LOG_MB, () =>
    Promise.all(Array.from({ length: 4 }, () => search('needle'))),
  );
  assert.deepEqual(
    results.map(({ stdout }) => lines(stdout).length),
    Array(4).fill(LOG_MB),
  );
  const openLogs = async () =>
    (await lab.exec(MANAGER, 'sh', '-c', 'ls -l /proc/[0-9]*/fd 2>/dev/null; true')).split(
      `/task-logs/`,
    ).length - 1;
  assert.ok((await openLogs()) > 0, 'the stuck clients hold no log open');
  for (const { output } of stuck) await lab.exec(MANAGER, 'kill', '-9', output.trim());
  await converges(async () => assert.equal(await openLogs(), 0));
});
