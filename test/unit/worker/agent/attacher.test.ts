import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';
import { sleep } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { Task } from '../../../../proto/gen/swarm/objects.ts';
import { Attacher } from '../../../../worker/agent/attacher.ts';
import type { ManagerConnection } from '../../../../worker/agent/session/connection.ts';
import type { ContainerAttachment } from '../../../../worker/engine/types.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const request = { containerId: 'c1', network: 'back', aliases: ['db'], addresses: [], held: [] };

class World {
  readonly clock = new VirtualClock();
  readonly detached: string[] = [];
  tasks: Task[] = [];
  refuse: SwarmError | undefined;
  /** What happens to the next calls, before any is answered. */
  readonly failures: SwarmError[] = [];
  connected = true;
  detachMs = 0;
  /** What containers have. */
  attachments: ContainerAttachment[] = [];
  readonly reattached: string[] = [];
  readonly #listeners = new Set<(task: Task) => void>();
  readonly attacher = new Attacher({
    clock: this.clock,
    logger: silentLogger,
    connection: (signal) =>
      this.connected ? Promise.resolve(this.#connection()) : this.#never(signal),
    tasks: () => this.tasks,
    onTask: (listener) => {
      this.#listeners.add(listener);
      return () => this.#listeners.delete(listener);
    },
    engine: {
      attachments: () => this.attachments,
      reattach: async ({ id }) => {
        this.reattached.push(id);
        this.attachments = [];
      },
    },
  });

  assign(task: Task): void {
    this.tasks.push(task);
    for (const listener of this.#listeners) listener(task);
  }

  get listening(): number {
    return this.#listeners.size;
  }

  #mayFail(): void {
    const failure = this.failures.shift();
    if (failure) throw failure;
  }

  async #never(signal: AbortSignal): Promise<never> {
    await sleep(this.clock, Infinity, signal);
    throw new Error('never');
  }

  #connection(): ManagerConnection {
    const partial: Partial<ManagerConnection> = {
      attachNetwork: async () => {
        if (this.refuse) throw this.refuse;
        this.#mayFail();
        return { attachmentId: 'task-1' };
      },
      detachNetwork: async ({ attachmentId }) => {
        this.#mayFail();
        if (this.detachMs > 0) await sleep(this.clock, this.detachMs);
        this.detached.push(attachmentId);
      },
    };
    return partial as ManagerConnection;
  }
}

const has = (id: string) => ({ id, containerId: 'c1' });

const assigned = Task.fromPartial({
  id: 'task-1',
  spec: { runtime: { $case: 'attachment', attachment: { containerId: 'c1' } } },
  networks: [
    {
      network: { id: 'net-1', spec: { annotations: { name: 'back' } } },
      addresses: ['10.0.1.9/24'],
    },
  ],
});

test('an attachment is there once its task is assigned with an address', async () => {
  const world = new World();
  const attaching = world.attacher.attach(request);
  await world.clock.advance(100);
  world.assign(Task.fromPartial({ id: 'task-1' }));
  world.assign(Task.fromPartial({ id: 'other' }));
  await world.clock.advance(100);
  world.assign(assigned);
  const { attachmentId, endpoint } = await attaching;
  assert.equal(attachmentId, 'task-1');
  assert.equal(endpoint.network.name, 'back');
  assert.deepEqual(endpoint.addresses, ['10.0.1.9/24']);
  assert.deepEqual(endpoint.aliases, ['db']);
  assert.equal(endpoint.service, undefined);
  assert.equal(world.listening, 0);
});

test('one that was assigned before the answer came is found', async () => {
  const world = new World();
  world.tasks = [assigned];
  assert.equal((await world.attacher.attach(request)).attachmentId, 'task-1');
});

test('the next leader is asked when one dies over an attachment, or over its end', async () => {
  const world = new World();
  const lost = new SwarmError('SWM_LEADER_LOST', 'the leader changed');
  const unavailable = new SwarmError('SWM_UNAVAILABLE', 'Connection dropped');
  world.failures.push(lost, unavailable);
  world.tasks = [assigned];
  const attaching = world.attacher.attach(request);
  await world.clock.advance(1_000);
  assert.equal((await attaching).attachmentId, 'task-1');
  world.failures.push(lost, unavailable);
  const detaching = world.attacher.detach('task-1');
  await world.clock.advance(1_000);
  await detaching;
  assert.deepEqual(world.detached, ['task-1']);
});

test('an attachment that does not come within 20 s is given back', async () => {
  const world = new World();
  const attaching = world.attacher.attach(request);
  const failed = assert.rejects(attaching, {
    code: 'SWM_TIMEOUT',
    message: /^attaching to network \w+ failed: no address was allocated$/,
  });
  await world.clock.advance(20_000);
  await failed;
  assert.deepEqual(world.detached, ['task-1']);
  assert.equal(world.listening, 0);
});

test('a network that may not be joined by hand is refused as Docker does', async () => {
  const world = new World();
  world.refuse = new SwarmError('SWM_PERMISSION_DENIED', 'network back not manually attachable');
  await assert.rejects(world.attacher.attach(request), {
    message:
      'Could not attach to network back: rpc error: code = PermissionDenied ' +
      'desc = network back not manually attachable',
  });
  assert.deepEqual(world.detached, []);
});

test('who waits for a leader in vain is told so', async () => {
  const world = new World();
  world.refuse = new SwarmError('SWM_NO_LEADER', 'The swarm does not have a leader.');
  const failed = assert.rejects(world.attacher.attach(request), { code: 'SWM_NO_LEADER' });
  await world.clock.advance(20_000);
  await failed;
});

test('an attachment that the manager does not know any more is detached already', async () => {
  const world = new World();
  await world.attacher.detach('task-9');
  assert.deepEqual(world.detached, ['task-9']);
});

describe('attachments that no container has', () => {
  it('are given back when a session tells of them', async () => {
    const world = new World();
    world.attachments = [has('task-2')];
    world.assign(assigned);
    world.assign({ ...assigned, id: 'task-2' });
    world.assign(Task.fromPartial({ id: 'task-3', spec: { runtime: { $case: 'container' } } }));
    world.attacher.onAssignments();
    await world.clock.advance(1_000);
    assert.deepEqual(world.detached, ['task-1']);
    assert.deepEqual(world.reattached, []);
  });

  it('are given back when the managers answer at last', async () => {
    const world = new World();
    world.tasks = [assigned];
    world.connected = false;
    const detaching = world.attacher.detach('task-1');
    await world.clock.advance(3_000);
    await detaching;
    assert.deepEqual(world.detached, []);
    world.connected = true;
    await world.clock.advance(10_000);
    assert.deepEqual(world.detached, ['task-1']);
  });

  it('are left alone when a container took one while another was given back', async () => {
    const world = new World();
    world.assign(assigned);
    world.assign({ ...assigned, id: 'task-2' });
    world.detachMs = 100;
    world.attacher.onAssignments();
    await world.clock.advance(550);
    world.attachments = [has('task-2')];
    await world.clock.advance(1_000);
    assert.deepEqual(world.detached, ['task-1']);
  });

  it('are nobody’s matter once the node has left', async () => {
    const world = new World();
    world.connected = false;
    const detaching = world.attacher.detach('task-1');
    world.attacher.stop();
    await world.clock.advance(3_000);
    await detaching;
    world.connected = true;
    world.attachments = [has('task-1')];
    await world.clock.advance(60_000);
    assert.deepEqual([world.detached, world.reattached], [[], []]);
  });

  it('are left alone while one is being made', async () => {
    const world = new World();
    const attaching = world.attacher.attach(request);
    world.assign({ ...assigned, networks: [] });
    world.attacher.onAssignments();
    await world.clock.advance(5_000);
    assert.deepEqual(world.detached, []);
    world.attachments = [has('task-1')];
    world.assign(assigned);
    await attaching;
    await world.clock.advance(60_000);
    assert.deepEqual(world.detached, []);
  });
});

test('a container whose attachment the managers do not know gets another', async () => {
  const world = new World();
  world.assign(assigned);
  world.attachments = [has('task-1'), has('lost')];
  world.attacher.onAssignments();
  await world.clock.advance(1_000);
  assert.deepEqual(world.reattached, ['lost']);
  assert.deepEqual(world.detached, []);
});

test('what a container has already is given to it without any manager', async () => {
  const world = new World();
  world.connected = false;
  world.tasks = [assigned];
  const { attachmentId, endpoint } = await world.attacher.attach({ ...request, held: ['task-1'] });
  assert.equal(attachmentId, 'task-1');
  assert.deepEqual(endpoint.addresses, ['10.0.1.9/24']);
  for (const others of [{ network: 'front' }, { addresses: ['10.0.1.7'] }]) {
    const other = world.attacher.attach({ ...request, held: ['task-1'], ...others });
    const failed = assert.rejects(other, { code: 'SWM_TIMEOUT', message: /no manager responded$/ });
    await world.clock.advance(20_000);
    await failed;
  }
});
