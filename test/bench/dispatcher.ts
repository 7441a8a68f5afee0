/**
 * What the dispatcher costs the leader: sessions of many nodes, assignments to them, and their
 * statuses, with a log that commits at once. Run: node --import tsx test/bench/dispatcher.ts [nodes] [tasks]
 */
import { createHash } from 'node:crypto';
import { systemClock } from '../../common/async/clock.ts';
import { isSwarmError } from '../../common/base/errors.ts';
import { systemRandom } from '../../common/base/random.ts';
import { silentLogger } from '../../common/log/logger.ts';
import { privateKeyOf } from '../../common/system/crypto/ed25519.ts';
import { peerIdOf, proveGossipIdentity } from '../../common/system/crypto/gossip-identity.ts';
import { Dispatcher } from '../../manager/nodes/dispatcher/dispatcher.ts';
import { NodeDescription, TaskState, TaskStatus } from '../../proto/gen/swarm/types.ts';
import { localStore } from '../support/local-store.ts';
import { cluster, node, task } from '../unit/manager/nodes/dispatcher/objects.ts';

const nodeCount = Number(process.argv[2] ?? 1_000);
const taskCount = Number(process.argv[3] ?? 20_000);

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);
const descriptions = numbers(nodeCount).map(describe);
const { store } = localStore();
await store.update((tx) => tx.create('cluster', cluster()));
await store.batch(numbers(nodeCount), (tx, i) => tx.create('node', node(`n${i}`)));
const membership = { members: () => [], onMembers: () => () => undefined };
const world = { store, membership, clock: systemClock, random: systemRandom, logger: silentLogger };
const dispatcher = new Dispatcher(world, { nodeId: 'manager' });
await dispatcher.start();

// The system clock's timers do not keep the process alive while statuses wait for their batch.
const keepAlive = setInterval(() => undefined, 1_000);
const stop = new AbortController();
const sessionIds: string[] = [];
let sessions = 0;
let assigned = 0;

function describe(i: number): NodeDescription {
  const key = privateKeyOf(createHash('sha256').update(`${i}`).digest());
  return NodeDescription.fromPartial({
    hostname: `host${i}`,
    gossipPeerId: peerIdOf(key),
    gossipAddr: `10.0.${i >> 8}.${i & 255}:7946`,
    gossipProof: proveGossipIdentity(key, { clusterId: 'cluster', nodeId: `n${i}` }),
  });
}

/** On a slow machine the registration queue times out, and an agent would try again. */
async function register(i: number): Promise<void> {
  try {
    await runNode(i);
  } catch (error) {
    if (isSwarmError(error, 'SWM_RESOURCE_EXHAUSTED')) return register(i);
    if (!stop.signal.aborted) throw error;
  }
}

async function runNode(i: number): Promise<void> {
  const caller = { nodeId: `n${i}`, addr: '10.0.0.1' };
  const description = descriptions[i];
  const request = { description, sessionId: '' };
  for await (const { sessionId } of dispatcher.session(caller, request, stop.signal)) {
    if (sessionIds[i]) continue;
    sessionIds[i] = sessionId;
    sessions++;
    readAssignments(i).catch(() => undefined);
  }
}

async function readAssignments(i: number): Promise<void> {
  const caller = { nodeId: `n${i}`, addr: '' };
  const stream = dispatcher.assignments(
    caller,
    { sessionId: sessionIds[i] ?? '', grantKey: '' },
    stop.signal,
  );
  for await (const { changes } of stream) assigned += changes.length;
}

async function report(i: number): Promise<void> {
  const status = TaskStatus.fromPartial({ state: TaskState.RUNNING });
  const updates = numbers(Math.floor(taskCount / nodeCount)).map((k) => {
    return { taskId: `t${k * nodeCount + i}`, status };
  });
  await dispatcher.updateTaskStatus({ nodeId: `n${i}`, addr: '' }, sessionIds[i] ?? '', updates);
}

async function measure(what: string, work: () => Promise<unknown>): Promise<void> {
  const start = performance.now();
  const cpu = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(cpu);
  const wall = Math.round(performance.now() - start);
  console.log(`${what}: ${wall} ms, ${Math.round((user + system) / 1000)} ms of CPU`);
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 2));
}

await measure(`${nodeCount} sessions`, async () => {
  for (const i of numbers(nodeCount)) void register(i);
  await until(() => sessions === nodeCount);
});
await measure(`${taskCount} assignments`, async () => {
  await store.batch(numbers(taskCount), (tx, i) =>
    tx.create('task', task(`t${i}`, `n${i % nodeCount}`)),
  );
  await until(() => assigned === taskCount);
});
await measure(`${taskCount} statuses`, () => Promise.all(numbers(nodeCount).map(report)));
stop.abort(new Error('done'));
await dispatcher.stop();
clearInterval(keepAlive);
