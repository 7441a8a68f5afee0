import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { credentials } from '@grpc/grpc-js';
import { sleep } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { silentLogger as logger } from '../../../../common/log/logger.ts';
import { SessionMessage, SessionRequest } from '../../../../proto/gen/swarm/dispatcher.ts';
import { NodeDescription } from '../../../../proto/gen/swarm/types.ts';
import { Agent } from '../../../../worker/agent/agent.ts';
import type { Dial, ManagerConnection } from '../../../../worker/agent/session/connection.ts';
import { grpcDial } from '../../../../worker/agent/session/grpc-connection.ts';
import { idleNetdriver } from '../../../support/idle-netdriver.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { FakeEngine } from './fake-engine.ts';
import { MemoryTaskDb } from './memory-task-db.ts';

const AGENTS = 30;
const FOREVER_MS = 3_600_000;
const HANDSHAKE_MS = 50;

/** What a manager does with a registration. */
type Register = (elapsedMs: number, addr: string) => 'accept' | 'no leader' | 'hang';

/** The manager at `frozen` completes no handshake. */
function dialOf(clock: VirtualClock, register: Register): Dial {
  const start = clock.monotonic();
  return (addr) => {
    const readyAt = clock.monotonic() + (addr === 'frozen' ? FOREVER_MS : HANDSHAKE_MS);
    const closed = new AbortController();
    return {
      async *session(_: SessionRequest, signal: AbortSignal) {
        const ended = AbortSignal.any([signal, closed.signal]);
        await sleep(clock, Math.max(0, readyAt - clock.monotonic()), ended);
        const reaction = register(clock.monotonic() - start, addr);
        if (reaction === 'no leader') throw new SwarmError('SWM_NO_LEADER', reaction);
        if (reaction === 'hang') await sleep(clock, FOREVER_MS, ended);
        yield SessionMessage.fromPartial({ sessionId: 'session' });
      },
      heartbeat: (_: unknown, signal: AbortSignal) => sleep(clock, FOREVER_MS, signal),
      isConnected: () => !closed.signal.aborted && clock.monotonic() >= readyAt,
      close: () => closed.abort(new SwarmError('SWM_UNAVAILABLE', 'closed')),
    } as unknown as ManagerConnection;
  };
}

/** The virtual milliseconds until the last agent has a session. */
async function lastRegistration(register: Register): Promise<number> {
  const clock = new VirtualClock();
  const start = clock.monotonic();
  const peers = ['frozen', 'b', 'c'].map((addr) => ({ nodeId: addr, addr }));
  const times = Array.from({ length: AGENTS }, async (_, seed) => {
    const agent = new Agent(
      {
        engine: new FakeEngine().api(),
        netdriver: idleNetdriver,
        dial: dialOf(clock, register),
        db: new MemoryTaskDb(),
        random: seededRandom(seed),
        clock,
        logger,
      },
      { nodeId: `n${seed}`, description: NodeDescription.fromPartial({}), peers },
    );
    await agent.start();
    await agent.ready();
    const ms = clock.monotonic() - start;
    await agent.stop({ leave: false });
    return ms;
  });
  await clock.advance(120_000);
  return Math.max(...(await Promise.all(times)));
}

test('during an election, agents do not leave a connected manager to wait for a frozen one', async () => {
  for (const electionMs of [6_000, 12_000, 24_000]) {
    const ms = await lastRegistration((at) => (at < electionMs ? 'no leader' : 'accept'));
    assert.ok(ms <= electionMs + 3_000, `${ms} ms with an election of ${electionMs} ms`);
  }
});

test('the timeout that overloaded managers have raised is not spent on a frozen one', async () => {
  const ms = await lastRegistration((at) => (at < 10_000 ? 'hang' : 'accept'));
  assert.ok(ms <= 23_000, `${ms} ms`);
});

test('agents still leave a connected manager that is partitioned from the leader', async () => {
  const ms = await lastRegistration((_, addr) => (addr === 'b' ? 'no leader' : 'accept'));
  assert.ok(ms <= 7_000, `${ms} ms`);
});

test('a gRPC connection starts without a call, and closing it fails a call that waits for the handshake', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const connection = grpcDial(() => credentials.createInsecure())(`127.0.0.1:${port}`);
  const [socket] = await once(server, 'connection');
  t.after(() => socket.destroy());
  const messages = connection.session(SessionRequest.fromPartial({}), t.signal);
  const first = messages[Symbol.asyncIterator]().next();
  await once(socket, 'data');
  assert.equal(connection.isConnected(), false);
  connection.close();
  await assert.rejects(first, { code: 'SWM_UNAVAILABLE' });
});
