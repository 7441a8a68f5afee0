import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually } from '../../support/eventually.ts';
import { FakeEngine, type Route } from './fake-engine.ts';
import { FakeTerminal, run } from './run.ts';

let engine: FakeEngine;
before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());

const ENTER = '\x1b[?1049h\x1b[?25l';
const LEAVE = '\x1b[?25h\x1b[?1049l';

/** Each answer is a second later than the one before, and half a second of a processor was used. */
function cluster(): Route {
  let count = 0;
  const idle = { receivedBytes: 0, sentBytes: 0, readBytes: 0, writtenBytes: 0 };
  const task = (id: string, service: string) => ({
    ...{ id, slot: '1', serviceId: `id-${service}`, service },
  });
  return () => {
    count += 1;
    const usage = { ...idle, atSeconds: count, cpuSeconds: count / 2, memoryBytes: 2 ** 20 };
    const more = { memoryLimitBytes: 2 ** 22, processes: 1 };
    const containers = ['web', 'db'].map((name) => ({
      ...{ ...usage, ...more, id: `c-${name}`, name, task: task(`t-${name}`, name) },
    }));
    const machine = { cpus: 2, memorySizeBytes: 2 ** 21, diskUsedBytes: 1, diskSizeBytes: 4 };
    const one = { ...usage, ...machine, containers };
    const two = { id: 'id-two', name: 'two', error: 'node two is down' };
    return { json: { nodes: [{ id: 'id-one', name: 'one', usage: one }, two] } };
  };
}

test('top prints one table where there is no terminal, and says who is away', async () => {
  engine.serve({ 'GET /cluster/usage': cluster() });
  const { code, stdout, stderr } = await run(engine, ['top']);
  assert.equal(code, 0);
  const [header = '', one = '', two = ''] = stdout.split('\n');
  assert.match(header, /^NODE +CPU % +CPUS +MEM +MEM % +DISK %/);
  assert.match(one, /^one +50\.0% +2 +1MiB +50\.0% +25\.0% .* 2$/);
  assert.match(two, /^two( +--)+$/);
  assert.equal(stderr, 'node two is down\n');
});

test('top has the terminal until q, and gives it back', async () => {
  engine.serve({ 'GET /cluster/usage': cluster() });
  const terminal = new FakeTerminal();
  const done = run(engine, ['top'], { terminal });
  await eventually(() => assert.match(terminal.output.text, /nodes by cpu/));
  terminal.type('tm');
  await eventually(() => assert.match(terminal.output.text, /tasks by memory/));
  terminal.resize({ columns: 100, rows: 5 });
  await eventually(() => assert.match(terminal.output.text, /node two is down {84}\r\n/));
  terminal.type('q');
  const { code, stdout } = await done;
  assert.equal(code, 0);
  assert.ok(stdout.startsWith(ENTER) && stdout.endsWith(LEAVE));
  assert.deepEqual(terminal.rawModes, [true, false]);
});

test('top gives the terminal back when the manager is lost, or a signal comes', async () => {
  let isLost = false;
  const answer = cluster() as () => object;
  engine.serve({
    'GET /cluster/usage': () => (isLost ? { status: 500, json: { message: 'oh' } } : answer()),
  });
  const terminal = new FakeTerminal();
  const done = run(engine, ['top'], { terminal });
  await eventually(() => assert.match(terminal.output.text, /nodes by cpu/));
  isLost = true;
  const { code, stdout, stderr } = await done;
  assert.deepEqual([code, stderr], [1, 'Error response from daemon: oh\n']);
  assert.ok(stdout.endsWith(LEAVE));
  isLost = false;
  const other = new FakeTerminal();
  const ended = run(engine, ['top'], { terminal: other });
  await eventually(() => assert.match(other.output.text, /nodes by cpu/));
  other.signals.emit('SIGTERM');
  assert.equal((await ended).code, 143);
  assert.deepEqual(other.rawModes, [true, false]);
});

test('top of a container lists its processes, as before', async () => {
  const json = { Titles: ['PID', 'CMD'], Processes: [['1', 'sleep']] };
  engine.serve({ 'GET /containers/box/top': { json } });
  const { stdout } = await run(engine, ['top', 'box', '-o', 'pid']);
  assert.match(stdout, /^PID +CMD\n1 +sleep\n$/);
  assert.deepEqual(engine.asked, ['GET /containers/box/top?ps_args=-o+pid']);
});

test('a worker names a manager to ask', async () => {
  const message = "This node is not a swarm manager. Worker nodes can't be used …";
  engine.serve({
    'GET /cluster/usage': { status: 503, json: { message } },
    'GET /info': { json: { Swarm: { RemoteManagers: [{ Addr: '10.0.0.1:2377' }] } } },
  });
  const { code, stderr } = await run(engine, ['top']);
  assert.equal(code, 1);
  assert.match(stderr, /this node is a worker.*-H ssh:\/\/root@10\.0\.0\.1\n/);
});

test('service stats has a line for each task of the services that were named', async () => {
  engine.serve({
    'GET /cluster/usage': cluster(),
    'GET /services/web': { json: { ID: 'id-web' } },
  });
  const { stdout } = await run(engine, ['service', 'stats', '--no-stream', 'web']);
  const [header = '', row = '', end] = stdout.split('\n');
  assert.match(header, /^TASK ID +NAME +NODE +CPU % +MEM USAGE \/ LIMIT +MEM % +NET I\/O/);
  assert.match(row, /^t-web +web\.1 +one +50\.00% +1MiB \/ 4MiB +25\.00% +0B \/ 0B +0B \/ 0B +1$/);
  assert.equal(end, '');
  const unknown = await run(engine, ['service', 'stats', '--no-stream', 'nope']);
  assert.equal(unknown.code, 1);
});
