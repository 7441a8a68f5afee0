import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import type { RelayPlan } from '../../../../netdriver/balancer/types.ts';
import { RelayProcess } from '../../../../netdriver/relay/relay-process.ts';
import { eventually } from '../../../support/eventually.ts';

const runDir = mkdtempSync(join(tmpdir(), 'relay-'));
const program = join(runDir, 'program.mjs');
/** A relay that writes down what it is told, in a file named after its process. */
const RECORDER = `
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
createServer((daemon) => {
  createInterface({ input: daemon }).on('line', (line) => {
    appendFileSync('${runDir}/' + process.pid + '.told', line + '\\n');
    daemon.write('{}\\n');
  });
}).listen(process.argv[2]);
`;
const keepAlive = setInterval(() => {}, 60_000);

/** What each relay was told, by process: whether it is to accept connections. */
function told(): Map<number, boolean[]> {
  const files = readdirSync(runDir).filter((name) => name.endsWith('.told'));
  const lines = (name: string) => readFileSync(join(runDir, name), 'utf8').trim().split('\n');
  return new Map(
    files.map((name) => [
      Number.parseInt(name, 10),
      lines(name).map((line) => JSON.parse(line).accepts),
    ]),
  );
}

const plan = (proxyProtocol?: number, weight = 1): RelayPlan => {
  const backend = { ip: '10.0.0.3', weight, ...(proxyProtocol ? { proxyProtocol } : {}) };
  const port = { protocol: 'tcp', port: 80, snat: false, backends: [backend] } as const;
  return { netns: 'ingress_sbox', scheduler: 'rr', ports: [port] };
};
const daemons: RelayProcess[] = [];
function daemon(): RelayProcess {
  const one = new RelayProcess({ clock: systemClock, logger: silentLogger }, { runDir, program });
  daemons.push(one);
  return one;
}

after(async () => {
  // Else they would start others in the place of those that end.
  for (const one of daemons) await one.apply(plan());
  clearInterval(keepAlive);
  for (const pid of told().keys()) process.kill(pid);
  rmSync(runDir, { recursive: true });
});

test('a relay is there when a port needs it, and the next daemon goes on with it', async () => {
  writeFileSync(program, RECORDER);
  const first = daemon();
  await first.apply(plan());
  // A relay would end at once, since nobody could be served.
  await first.apply(plan(2, 0));
  assert.equal(told().size, 0);
  await first.apply(plan(2));
  await eventually(() => assert.deepEqual([...told().values()], [[true]]));
  await daemon().apply(plan(2));
  await eventually(() => assert.deepEqual([...told().values()], [[true, true]]));
});

test('after an upgrade another one accepts connections, and then the old one none', async () => {
  const [old = 0] = told().keys();
  utimesSync(program, 1, 1);
  await daemon().apply(plan(2));
  await eventually(() => {
    const now = told();
    assert.equal(now.size, 2);
    assert.deepEqual(now.get(old), [true, true, false]);
  });
});
