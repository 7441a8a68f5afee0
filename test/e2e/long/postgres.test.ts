// @covers manager/stacks/data manager/data/operations manager/data/holds

import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { pushDebianImage } from '../debian-image.ts';
import { converges, Lab, lines, noLab } from '../lab.ts';
import { joinArgs } from '../upgrade-steps.ts';

/** PostgreSQL in a stack, with a client that inserts throughout. Every test ends with a check of all rows. */
const skip = noLab;
const BACKUP = '/srv/swarm.tar';
/** The client numbers the rows, so that a database that lost some cannot issue their IDs again. */
const CLIENT = `n=0
while :; do
  n=$((n + 1))
  psql "$DB" -qc "INSERT INTO events VALUES ($n)" 2>/dev/null && echo $n
  sleep 0.1
done`;
const project = new ProjectDirectory();
let lab: Lab;
let image: string;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const sql = (query: string) =>
  swarmctl('exec', 'client', 'sh', '-c', 'psql "$DB" -Atc "$0"', query);
const acknowledged = async () => lines(await swarmctl('logs', 'client'));
const otherWorker = (node: string) => (node === 'worker-1' ? 'worker-2' : 'worker-1');

function deploy(key: string, ...flags: string[]): Promise<string> {
  const service = {
    image,
    environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'test' },
    stop_grace_period: '60s',
    ports: ['5432:5432'],
    volumes: ['data:/var/lib/postgresql/data'],
    healthcheck: {
      test: ['CMD', 'pg_isready', '--host', '127.0.0.1', '--username', 'shop'],
      interval: '2s',
      start_period: '120s',
    },
    deploy: { placement: { constraints: ['node.role==worker'] } },
  };
  project.compose({ name: 'shop', services: { [key]: service }, volumes: { data: {} } });
  return swarmctl('stack', 'deploy', '-f', project.file, ...flags);
}

/** The node of the stack's only task, once that runs. */
function home(): Promise<string> {
  return converges(async () => {
    const format = ['--format', '{{.Node}} {{.CurrentState}}'];
    const rows = await swarmctl('stack', 'ps', 'shop', '-f', 'desired-state=running', ...format);
    return /^(worker-\d) Running.*$/.exec(rows)?.[1] ?? assert.fail(rows);
  });
}

/** Waits for new inserts first, so that the next step has rows of its own to lose. */
async function hasAllRows(): Promise<number> {
  const earlier = (await acknowledged()).length;
  await converges(async () =>
    assert.ok((await acknowledged()).length > earlier + 3, 'no insert succeeds'),
  );
  const expected = await acknowledged();
  const stored = new Set(lines(await converges(() => sql('SELECT id FROM events'))));
  assert.deepEqual(
    expected.filter((id) => !stored.has(id)),
    [],
  );
  return expected.length;
}

/** A server that starts beside its predecessor reports a crash instead. */
async function assertCleanStart(service: string): Promise<void> {
  const { stdout, stderr } = await lab.trySwarmctl(lab.manager, 'service', 'logs', service);
  assert.match(stdout + stderr, /database system was shut down at/);
}

async function prune(node: string): Promise<void> {
  await lab.swarmctl(node, 'container', 'prune', '-f');
  // A member refuses until it has reconnected to a manager.
  await converges(() => lab.swarmctl(node, 'volume', 'prune', '-af'));
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2 });
  image = await pushDebianImage(lab, 'postgres');
  await deploy('db');
  const timeouts =
    'connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1';
  const db = `DB=host=${lab.address(lab.manager)} user=shop password=test ${timeouts}`;
  // A standalone container, so that it outlives the manager's membership.
  const run = ['run', '-d', '--name', 'client', '--network', 'host', '--stop-signal', 'KILL'];
  await swarmctl(...run, '-e', db, '--entrypoint', 'sh', image, '-c', CLIENT);
  await converges(() => sql('CREATE TABLE IF NOT EXISTS events (id integer PRIMARY KEY)'));
  await hasAllRows();
});
afterEach(() => (skip ? undefined : hasAllRows()));
after(async () => {
  project.remove();
  await lab?.down();
});

test('a rename', { skip }, async () => {
  const node = await home();
  await assert.rejects(deploy('pg'), /--prune/);
  assert.match(await deploy('pg', '--prune'), new RegExp(`shop_data at .*: kept on ${node}`));
  await assertCleanStart('shop_pg');
});

test('a rollback across the rename', { skip }, async () => {
  assert.match(await swarmctl('stack', 'rollback', 'shop'), /remove service shop_pg/);
  await assertCleanStart('shop_db');
});

test('a move', { skip }, async () => {
  const target = otherWorker(await home());
  await swarmctl('volume', 'move', 'shop_data', '--to', target);
  assert.equal(await home(), target);
});

test('a drain, to the node with the stale copy', { skip }, async () => {
  const node = await home();
  await swarmctl('node', 'drain', '--wait', '--move-volumes', node);
  assert.equal(await home(), otherWorker(node));
  await swarmctl('node', 'update', '--availability', 'active', node);
});

test('its node leaves, is pruned and joins again', { skip }, async () => {
  const node = await home();
  const oldId = await lab.id(lab.manager, 'node', node);
  await lab.swarmctl(node, 'leave');
  await prune(node);
  await lab.swarmctl(node, ...(await joinArgs(lab, node, 'worker', lab.manager)));
  await hasAllRows();
  assert.equal(await home(), node);
  await swarmctl('node', 'rm', '--force', oldId);
});

test('the manager is recovered from a backup that predates a move', { skip }, async (t) => {
  const target = otherWorker(await home());
  await swarmctl('swarm', 'backup', '-o', BACKUP);
  await swarmctl('volume', 'move', 'shop_data', '--to', target);
  await hasAllRows();
  await swarmctl('leave', '--force');
  await swarmctl('swarm', 'recover', BACKUP, '--advertise-addr', lab.address(lab.manager), '--yes');
  await prune(target);
  await converges(async () => assert.equal(await home(), target));
  await prune(otherWorker(target));
  await swarmctl('service', 'update', '--force', 'shop_db');
  t.diagnostic(`${await hasAllRows()} acknowledged rows`);
});
