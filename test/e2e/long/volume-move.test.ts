// @covers manager/data/operations manager/data/holds worker/engine/data/transfer swarmd/node-rpc
// @covers swarmctl/data/volume

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/**
 * One volume moves back and forth between two workers, and each move is interrupted in another way.
 * SWARM_MOVE_MIB and SWARM_MOVE_FILES set its size; 1 GiB in 20,000 files exceeds the runner's timeout.
 */
const skip = noLab;
const MIB = Number(process.env['SWARM_MOVE_MIB'] ?? 64);
const FILES = Number(process.env['SWARM_MOVE_FILES'] ?? 2_000);
const PHASES = ['checking', 'copying', 'stopping', 'syncing', 'installing'] as const;
const VICTIMS = ['source', 'target', 'leader', 'client'] as const;
const WRITER = `trap 'while [ -e /data/gate ]; do sleep 0.1; done; echo stopped >>/data/log; exit' TERM
echo "started $(hostname)" >>/data/log
while :; do echo $RANDOM >>/data/log; sleep 0.2 & wait; done`;
const CHECKSUM = 'cd "$0"/static && find . -type f -print0 | sort -z | xargs -0 cksum | cksum';
let lab: Lab;
let [source, target] = ['worker-1', 'worker-2'];
let checksum: string;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const dataDir = (host: string) => lab.stateFile(host, 'volumes/data/_data');
const logOn = (host: string) => readFileSync(`${dataDir(host)}/log`, 'utf8');
const checksumOn = (host: string) => lab.exec(host, 'sh', '-c', CHECKSUM, dataDir(host));

function writeFiles(root: string): void {
  const size = Math.ceil((MIB * 2 ** 20) / FILES);
  const noise = randomBytes(size + FILES);
  for (let file = 0; file < FILES; file++) {
    const directory = `${root}/static/${Math.floor(file / 200)}`;
    if (file % 200 === 0) mkdirSync(directory, { recursive: true });
    writeFileSync(`${directory}/${file}`, noise.subarray(file, file + size));
  }
}

/** Calls `listener` as each phase is committed. Returns a function that stops watching. */
async function watchPhases(host: string, listener: (phase: string) => void): Promise<() => void> {
  const socketPath = lab.socket(host).replace('unix://', '');
  const path = `/events?filters=${encodeURIComponent('{"event":["move"]}')}`;
  const request = get({ socketPath, path });
  const [input] = (await once(request, 'response')) as [IncomingMessage];
  createInterface({ input })
    .on('line', (line) => listener(JSON.parse(line).Actor.Attributes.phase))
    .on('error', () => undefined);
  return () => request.destroy();
}

function runsOn(host: string): Promise<void> {
  const flags = ['-f', 'desired-state=running', '--format', '{{.Node}} {{.CurrentState}}'];
  return converges(async () => {
    assert.match(
      await swarmctl('service', 'ps', 'db', ...flags),
      new RegExp(`^${host} Running.*$`),
    );
  });
}

function isHealthy(): Promise<void> {
  return converges(async () => {
    const rows = lines(await swarmctl('node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}'));
    assert.ok(
      rows.every((row) => /^Ready ?(Leader|Reachable)?$/.test(row)),
      rows.join('\n'),
    );
  });
}

/** Repeats the command, which must leave all the data with one owner: the target. */
async function finishMove(): Promise<void> {
  await swarmctl('volume', 'move', 'data', '--to', target);
  await runsOn(target);
  const [from, to] = [source, target];
  // Before the checks, so that one failure does not fail the tests that follow.
  [source, target] = [to, from];
  const old = logOn(from);
  assert.match(old, /stopped\n$/);
  await converges(async () =>
    assert.ok(logOn(to).startsWith(`${old}started ${to}`), 'lost writes'),
  );
  assert.equal(await checksumOn(to), checksum);
  assert.equal(await lab.swarmctl(from, 'ps', '-q'), '');
  assert.match(await swarmctl('volume', 'move', 'data', '--to', to), /is already on/);
}

/** Keeps the task from exiting until `interrupt` is done, so that the move cannot get past its stop. */
async function interruptWhileStopping(
  interrupt: () => Promise<unknown>,
  outcome: RegExp,
  repair?: () => Promise<unknown>,
): Promise<void> {
  const hasStatus = (status: RegExp) =>
    converges(async () => {
      const rows = lines(await swarmctl('volume', 'moves', '--format', '{{.Status}}'));
      assert.match(rows.at(-1) ?? '', status);
    });
  const gate = `${dataDir(source)}/gate`;
  writeFileSync(gate, '');
  await swarmctl('volume', 'move', 'data', '--to', target, '--detach');
  await hasStatus(/^stopping db.1$/);
  await interrupt();
  rmSync(gate);
  await hasStatus(outcome);
  await runsOn(source);
  await repair?.();
  await isHealthy();
  await finishMove();
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 3, workers: 2 });
  await swarmctl('node', 'update', '--availability', 'pause', target);
  await swarmctl(
    ...['service', 'create', '-d', '--name', 'db', '--mount', 'src=data,dst=/data'],
    ...['--constraint', 'node.role==worker', '--hostname', '{{.Node.Hostname}}'],
    ...['--stop-grace-period', '2m'],
    ...[image('busybox'), 'sh', '-c', WRITER],
  );
  await runsOn(source);
  await swarmctl('node', 'update', '--availability', 'active', target);
  writeFiles(dataDir(source));
  checksum = await checksumOn(source);
});
after(() => lab?.down());

test('a move to a node that cannot run the task is refused', { skip }, async () => {
  await swarmctl('node', 'update', '--availability', 'drain', target);
  const refusals = [
    [target, /is drained/],
    [lab.manager, /does not satisfy its constraints/],
    ['nowhere', /node nowhere not found/],
  ] as const;
  for (const [node, message] of refusals) {
    const { stderr } = await lab.trySwarmctl(lab.manager, 'volume', 'move', 'data', '--to', node);
    assert.match(stderr, message);
  }
  assert.equal(await swarmctl('volume', 'moves', '-q'), '');
  await swarmctl('node', 'update', '--availability', 'active', target);
});

test('a move takes the task and all of its data along', { skip }, async (t) => {
  const at = new Map<string, number>();
  t.after(await watchPhases(lab.manager, (phase) => at.set(phase, performance.now())));
  const stoppedAt = () => at.get('stopping') ?? Number.NaN;
  t.diagnostic(await swarmctl('volume', 'move', 'data', '--to', target));
  await converges(async () => assert.match(logOn(target), new RegExp(`started ${target}`)));
  const [copyMs, downMs] = [
    stoppedAt() - (at.get('copying') ?? 0),
    performance.now() - stoppedAt(),
  ];
  t.diagnostic(`copied for ${Math.round(copyMs)} ms, down for at most ${Math.round(downMs)} ms`);
  await finishMove();
});

test(
  'a move that is cancelled after the task was stopped restarts it on the source',
  { skip },
  () => interruptWhileStopping(() => swarmctl('volume', 'move', '--cancel', 'data'), /^cancelled$/),
);

test('a move whose target loses power fails, and restarts the task on the source', { skip }, () =>
  interruptWhileStopping(
    () => lab.verb('poweroff', target),
    /^failed: .*\(cleanup pending\)$/,
    () => lab.verb('restart', target),
  ),
);

for (const phase of PHASES) {
  for (const victim of VICTIMS) {
    test(`the ${victim} is killed while ${phase}`, { skip }, async (t) => {
      const leader = await lab.leader(lab.manager);
      const follower = leader === 'manager-1' ? 'manager-2' : 'manager-1';
      const host = { source, target, leader, client: follower }[victim];
      const pidFile = victim === 'client' ? '/run/move.pid' : '/run/swarm/swarmd.pid';
      // Armed beforehand, since a phase may be over in milliseconds.
      const killer = lab.talk(host, 'sh', '-c', `echo armed; read go && kill -9 $(cat ${pidFile})`);
      t.after(() => killer.end());
      await killer.says(/armed/);
      const phases: string[] = [];
      t.after(
        await watchPhases(follower, (each) => {
          phases.push(each);
          if (each === phase) killer.send('go\n');
        }),
      );
      const command = `echo $$ >/run/move.pid; exec swarmctl volume move data --to ${target}`;
      const client = lab.talk(follower, 'sh', '-c', command);
      await converges(async () => assert.ok(phases.includes(phase), client.output));
      assert.equal(await killer.ended(), 0, killer.output);
      if (victim !== 'client') await lab.verb('restart', host);
      await isHealthy();
      await converges(async () => assert.match(phases.at(-1) ?? '', /completed|failed/));
      t.diagnostic(`${phases.join(', ')}; the client exited with ${await client.ended()}`);
      await finishMove();
    });
  }
}
