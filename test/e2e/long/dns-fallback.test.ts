// @covers netdriver/resolver

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import type { Conversation } from '../conversation.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import { installOn } from '../upgrade-steps.ts';

const skip = noLab;
const WORKER = 'worker-1';
/** 0.2.0, which has no fallback resolver. */
const OLD_RELEASE = '691a74de';
const PROBE = [
  ...[process.execPath, '--import', import.meta.resolve('tsx')],
  fileURLToPath(new URL('dns-probe.ts', import.meta.url)),
];
let lab: Lab;
const conversations: Conversation[] = [];
const probes: Conversation[] = [];
let expected: string[];

const swarmctl = (host: string, line: string) => lab.swarmctl(host, ...line.split(' '));
const signal = (host: string, name: string) =>
  lab.exec(host, 'sh', '-c', `kill -${name} $(cat /run/swarm/swarmd.pid)`);

async function startProbe(host: string, flags: string, questions: string[]): Promise<void> {
  const id = await swarmctl(host, `run -d ${flags} ${image('busybox')} sleep 3600`);
  const netns = `--net=/run/netns/${id.slice(0, 12)}`;
  probes.push(lab.talk(host, 'nsenter', netns, ...PROBE, ...questions));
}

/** Resolves with the distinct outcomes of all queries since the last report. */
async function tell(command: 'pause' | 'report'): Promise<string[]> {
  const reports = probes.map(async (probe) => {
    const { length } = probe.output;
    probe.send(`${command}\n`);
    return converges(async (): Promise<string[]> => JSON.parse(probe.output.slice(length)));
  });
  return (await Promise.all(reports)).flat();
}

const assertNoneLost = async () => assert.deepEqual(await tell('report'), expected);

/** Accepted TCP connections die with the daemon, and the probes do not retry. */
async function kill(host: string): Promise<void> {
  await tell('pause');
  await lab.verb('kill', host);
}

/** The names of the holders and fallback resolvers of a host. */
async function assertProcesses(host: string, names: string[]): Promise<void> {
  await converges(async () => {
    const { stdout } = await lab.tryExec(host, 'pgrep', '-lf', '(fallback|standby)-main');
    assert.deepEqual(
      lines(stdout).map((line) => line.split(' ')[1]),
      names,
    );
  });
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 1 });
  const { manager } = lab;
  conversations.push(...lab.hosts.map((host) => lab.talk(host, ...PROBE, 'upstream')));
  await swarmctl(manager, 'network create -d overlay --attachable back');
  const create = (flags: string) =>
    swarmctl(manager, `service create -d --stop-grace-period 1s ${flags} ${image('whoami')}`);
  await create('--name web --mode global --network name=back,alias=www');
  await create('--name db --replicas 2 --constraint node.role==worker --network back');
  await create('--name cache --constraint node.role==manager --network back');
  await swarmctl(WORKER, 'network create --internal --subnet 172.30.0.0/24 closed');
  const shared = ['A:web', 'A:www', 'A:tasks.db', 'A:tasks.cache', 'A:outside.test'];
  for (const host of lab.hosts) await startProbe(host, `--name on-${host} --network back`, shared);
  const local = ['A:inner', 'PTR:9.0.30.172.in-addr.arpa', 'A:outside.test'];
  await startProbe(WORKER, '--name inner --network closed --ip 172.30.0.9', local);
  await converges(async () => {
    expected = await tell('report');
    const overlay = [
      'A:outside.test 192.0.2.7',
      'A:tasks.cache IP',
      'A:tasks.db IP,IP',
      'A:web IP',
      'A:www IP',
    ];
    const bridge = ['A:inner 172.30.0.9', 'A:outside.test SERVFAIL', `${local[1]} inner.closed`];
    const shapes = expected.map((outcome) => outcome.replace(/\b10\.[\d.]+/g, 'IP'));
    assert.deepEqual(shapes, [...overlay, ...overlay, ...bridge]);
  });
});
after(async () => {
  for (const conversation of [...conversations, ...probes]) conversation.end();
  await lab?.down();
});

test('a restart loses no lookup, and leaves only the holder', { skip }, async () => {
  for (const host of lab.hosts) {
    await lab.verb('restart', host);
    await assertProcesses(host, ['bash']);
    await assertNoneLost();
  }
});

test('a frozen daemon is covered until it thaws', { skip }, async () => {
  await tell('pause');
  await signal(WORKER, 'STOP');
  await assertNoneLost().finally(() => signal(WORKER, 'CONT'));
  await assertProcesses(WORKER, ['bash']);
  await assertNoneLost();
});

test('a holder that is killed is replaced', { skip }, async () => {
  const manifest = lab.file(WORKER, 'run/swarm/resolver/holder.json');
  const holder = (): number => JSON.parse(readFileSync(manifest, 'utf8')).pid;
  const pid = holder();
  await lab.exec(WORKER, 'kill', '-9', `${pid}`);
  await converges(async () => assert.notEqual(holder(), pid));
});

test('a query that the killed daemon was forwarding is answered', { skip }, async () => {
  await tell('pause');
  const id = await swarmctl(WORKER, 'inspect --format {{.Id}} on-worker-1');
  const client = lab.talk(
    WORKER,
    'nsenter',
    `--net=/run/netns/${id.slice(0, 12)}`,
    ...PROBE,
    'A:stalled.test:udp',
  );
  conversations.push(client);
  client.send('report\n');
  await conversations[lab.hosts.indexOf(WORKER)]?.says(/stalled/);
  await lab.verb('kill', WORKER);
  await converges(async () => assert.match(client.output, /]/));
  client.end();
  await lab.verb('restart', WORKER);
  assert.deepEqual(JSON.parse(client.output), ['A:stalled.test NXDOMAIN']);
});

test('a crash loop without managers loses no lookup', { skip }, async () => {
  await kill(lab.manager);
  for (let round = 0; round < 2; round++) {
    await kill(WORKER);
    await assertNoneLost();
    await lab.verb('restart', WORKER);
    await assertNoneLost();
  }
  await lab.verb('restart', lab.manager);
  await assertNoneLost();
});

test('a locked manager answers from the last known names', { skip }, async () => {
  await converges(() => swarmctl(lab.manager, 'swarm update --autolock'));
  const key = await swarmctl(lab.manager, 'swarm unlock-key -q');
  await lab.verb('restart', lab.manager);
  await assertProcesses(lab.manager, ['bash']);
  await assertNoneLost();
  const unlocked = await lab.tryExecWith(`${key}\n`, lab.manager, 'swarmctl', 'swarm', 'unlock');
  assert.equal(unlocked.code, 0, unlocked.stderr);
  await assertNoneLost();
});

test('a name that was removed during the outage expires after it', { skip }, async () => {
  await kill(WORKER);
  await converges(() => swarmctl(lab.manager, 'service rm cache'));
  await lab.verb('restart', WORKER);
  await converges(async () => {
    const outcomes = (await tell('report')).filter((one) => one.includes('cache'));
    assert.deepEqual(outcomes, ['A:tasks.cache NXDOMAIN', 'A:tasks.cache NXDOMAIN']);
  });
});

test('a downgrade ends the fallback resolver, and an upgrade covers its containers', {
  skip: skip ?? noHistory(OLD_RELEASE),
}, async () => {
  await tell('pause');
  await installOn(lab, WORKER, checkoutOf(OLD_RELEASE));
  await assertProcesses(WORKER, []);
  await installOn(lab, WORKER);
  await kill(WORKER);
  assert.ok((await tell('report')).includes('A:inner 172.30.0.9'));
  await lab.verb('restart', WORKER);
});

test('no process is left after the last container', { skip }, async () => {
  await tell('pause');
  await swarmctl(WORKER, 'restart -t 0 on-worker-1');
  await swarmctl(WORKER, 'rm -f inner');
  await swarmctl(WORKER, 'swarm leave');
  await assertProcesses(WORKER, []);
});
