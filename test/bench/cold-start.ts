/**
 * The first answer of a sleeping service, against scaling a plain one from 0 to 1 until its task
 * runs. Argument: rounds (default 9).
 */
import assert from 'node:assert/strict';
import { alternate } from './support/alternate.ts';
import { Api } from './support/api.ts';
import { image, Lab } from './support/lab.ts';
import { type Figure, print } from './support/report.ts';
import { timeUntil } from './support/swarm.ts';

const ROUNDS = Number(process.argv[2] ?? 9);

const lab = await Lab.up({ workers: 2 });
const api = new Api(lab.socket(lab.manager).replace('unix://', ''));
try {
  await create('plain', '--replicas=1');
  await create('sleepy', '--autoscale=min=0,max=1,rps=50,idle=5s');
  const sides = [
    { name: 'first answer', round: wake },
    { name: 'plain task start', round: start },
  ];
  print('From zero tasks', await alternate(sides, ROUNDS));
} finally {
  api.close();
  await lab.down();
}

function create(name: string, mode: string): Promise<string> {
  const flags = `--name ${name} ${mode} --route ${name}.test:80,tls=off --stop-signal KILL --constraint node.hostname==worker-1`;
  return lab.swarmctl(lab.manager, 'service', 'create', ...flags.split(' '), image('nginx'));
}

async function scalePlain(Replicas: number): Promise<void> {
  type Service = { Version: { Index: number }; Spec: object };
  const { Version, Spec } = await api.call<Service>('GET', '/services/plain');
  const scaled = { ...Spec, Mode: { Replicated: { Replicas } } };
  await api.call('POST', `/services/plain/update?version=${Version.Index}`, scaled);
}

async function isAnyRunning(): Promise<boolean> {
  const tasks = await api.call<{ Status: { State: string } }[]>('GET', '/tasks');
  return tasks.some(({ Status }) => Status.State === 'running');
}

async function stopAll(): Promise<void> {
  await scalePlain(0);
  await timeUntil('no task runs', async () => !(await isAnyRunning()), { pollMs: 1000 });
}

function figure(ms: number): Figure[] {
  return [{ what: 'cold start', unit: 'ms', samples: [ms], better: 'lower', target: '1.5 ×' }];
}

/** The entry node, the leader and the task's node all differ. */
async function wake(): Promise<Figure[]> {
  await stopAll();
  const flags = ['-sSf', '-o/dev/null', '-w%{time_total}', '-HHost: sleepy.test'];
  const { code, stdout, stderr } = await lab.client('curl', ...flags, lab.address('worker-2'));
  assert.equal(code, 0, stderr);
  // The answer can precede the task's status, and the next round would then find it awake.
  await timeUntil('the task runs', isAnyRunning);
  return figure(1000 * Number(stdout));
}

async function start(): Promise<Figure[]> {
  await stopAll();
  const since = performance.now();
  await scalePlain(1);
  await timeUntil('the task runs', isAnyRunning);
  return figure(performance.now() - since);
}
