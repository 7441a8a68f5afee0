import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { createCertificateRequest } from '../../../manager/access/ca/index.ts';
import type { Commit, StoreChange } from '../../../manager/index.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import {
  NetworkSpec,
  RestartPolicy_RestartCondition as Restart,
  SecretSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { eventually } from '../../support/eventually.ts';
import fc from '../../support/fast-check.ts';
import { bootstrapNode } from './cluster.ts';
import { serviceSpec } from './control-fixture.ts';
import { TestAgent } from './hostile/agent.ts';
import { type HostileCall, hostileCalls } from './hostile/messages.ts';

/** SWARM_TEST_MESSAGES=100000 for a long run; SWARM_TEST_SEED to repeat one. */
const MESSAGES = Number(process.env['SWARM_TEST_MESSAGES'] ?? 2_000);
const SEED = Number(process.env['SWARM_TEST_SEED'] ?? 8);
/** Calls that are made from one knowledge, and those at once. */
const ROUND = 500;
const LANES = 25;

test('a worker with a valid certificate changes nothing but what is its own', async (t) => {
  const manager = await bootstrapNode(t);
  const honest = await TestAgent.join(t, manager, 'honest');
  const hostile = await TestAgent.join(t, manager, 'hostile');
  const { control } = manager.manager;
  await control.createSecret({
    spec: SecretSpec.fromPartial({ annotations: { name: 's' }, data: Buffer.from('secret') }),
  });
  const { network } = await control.createNetwork({
    spec: NetworkSpec.fromPartial({ annotations: { name: 'n' }, attachable: true }),
  });
  const { service } = await control.createService({
    spec: serviceSpec('web', {
      task: {
        runtime: { $case: 'container', container: { image: 'busybox' } },
        // What becomes of its tasks is then not answered by new ones.
        restart: { condition: Restart.NONE },
      },
      mode: { $case: 'replicated', replicated: { replicas: 6 } },
    }),
  });
  const tasksOf = ({ nodeId }: TestAgent) =>
    manager.manager.readLocal((tx) => tx.find('task', { nodeId }).map(({ id }) => id));
  await eventually(() => {
    assert.deepEqual(
      [honest, hostile].map((agent) => tasksOf(agent).length),
      [3, 3],
    );
  });

  const trespasses: string[] = [];
  const unsubscribe = manager.manager.subscribe((commit) => {
    trespasses.push(...trespassesIn(commit, hostile.nodeId));
  });
  const { csrPem } = await createCertificateRequest();
  for (let done = 0; done < MESSAGES; done += ROUND) {
    await hostile.live();
    const ids = [
      ...tasksOf(hostile),
      ...tasksOf(honest),
      ...[hostile.nodeId, honest.nodeId, manager.securityConfig.identity.nodeId],
      ...[network.id, service.id, manager.securityConfig.identity.clusterId],
    ];
    const known = { sessionId: hostile.sessionId, ids, csr: Buffer.from(csrPem) };
    const calls = fc.sample(hostileCalls(known), { numRuns: ROUND, seed: SEED + done });
    await makeAll(hostile, calls);
    assert.deepEqual(trespasses, [], `seed ${SEED + done}`);
  }

  // The manager goes on for the others.
  const [taskId = ''] = tasksOf(honest);
  await honest.report(taskId, { state: TaskState.RUNNING });
  const status = manager.manager.readLocal((tx) => tx.get('task', taskId)?.status);
  assert.equal(status?.state, TaskState.RUNNING);
  unsubscribe();
  await control.removeService({ id: service.id });
  await TestAgent.join(t, manager, 'later');
});

async function makeAll(agent: TestAgent, calls: readonly HostileCall[]): Promise<void> {
  const rest = [...calls];
  const lane = async () => {
    for (let call = rest.pop(); call; call = rest.pop()) await agent.call(call);
  };
  await Promise.all(Array.from({ length: LANES }, lane));
}

/** What a commit changed that is not the hostile node's own. */
function trespassesIn({ changes }: Commit, hostile: string): string[] {
  return changes.filter((change) => !isAllowed(change, hostile)).map(describe);
}

function isAllowed(change: StoreChange, hostile: string): boolean {
  if (change.kind === 'task') return change.object.nodeId === hostile;
  // It may attach containers of its own: the next address of that network is another one then.
  if (change.kind === 'resource') return change.object.kind === 'ipam-position';
  if (change.kind !== 'node' || change.type !== 'update') return false;
  const { object, old } = change;
  const own = object.id === hostile ? OWN : [];
  // Their heartbeats may come late where the machine is busy; the manager of this test has none.
  const theirs = object.id === hostile ? [] : (['status'] as const);
  const free: readonly (keyof Node)[] = ['meta', 'attachments', ...own, ...theirs];
  const rest = (node: Node) => ({ ...node, ...Object.fromEntries(free.map((key) => [key, 0])) });
  return isDeepStrictEqual(rest(object), rest(old));
}

const OWN = ['status', 'description', 'certificate'] as const;

function describe(change: StoreChange): string {
  const { type, kind, object } = change;
  const old: object = type === 'update' ? change.old : {};
  const isNew = ([key, value]: [string, unknown]) =>
    !isDeepStrictEqual(value, (old as Record<string, unknown>)[key]);
  const parts = Object.fromEntries(Object.entries(object).filter(isNew));
  return `${type} ${kind} ${object.id}: ${JSON.stringify(parts)}`;
}
