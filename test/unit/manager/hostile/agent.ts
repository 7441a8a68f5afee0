import type { TestContext } from 'node:test';
import { Client, Metadata } from '@grpc/grpc-js';
import { systemClock } from '../../../../common/async/clock.ts';
import { callUnary } from '../../../../manager/rpc/unary.ts';
import {
  DispatcherService,
  SessionMessage,
  SessionRequest,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import { NodeDescription, NodeRole, TaskStatus } from '../../../../proto/gen/swarm/types.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { enrolNode, joinTokens, type TestNode } from '../cluster.ts';
import type { HostileCall } from './messages.ts';

const SESSION = DispatcherService.session.path;
/** How long a stream that neither answers nor ends is kept open. */
const SILENCE_MS = 1_000;
const BEAT_MS = 2_000;

/** A worker as far as its manager can see, that can also call anything with any bytes. */
export class TestAgent {
  readonly nodeId: string;
  readonly #client: Client;
  readonly #hostname: string;
  #sessionId = '';

  private constructor(node: Pick<TestNode, 'securityConfig'>, addr: string, hostname: string) {
    const { securityConfig } = node;
    this.nodeId = securityConfig.identity.nodeId;
    this.#client = new Client(addr, securityConfig.clientCredentials(NodeRole.MANAGER));
    this.#hostname = hostname;
  }

  /** A new worker of the cluster, with a session, until the test ends. */
  static async join(t: TestContext, manager: TestNode, hostname: string): Promise<TestAgent> {
    const node = await enrolNode(t, manager, (await joinTokens(manager)).worker);
    const agent = new TestAgent(node, manager.addr, hostname);
    onEnd(t, () => agent.#client.close());
    await agent.live();
    let timer = systemClock.setTimer(BEAT_MS, function beat() {
      agent.#beat().catch(() => undefined);
      timer = systemClock.setTimer(BEAT_MS, beat);
    });
    onEnd(t, () => timer.cancel());
    return agent;
  }

  /** The last one that the manager gave this node, whatever it was asked with. */
  get sessionId(): string {
    return this.#sessionId;
  }

  /** Registers if the session is over; waits where the manager takes no more registrations for now. */
  async live(): Promise<void> {
    await eventually(async () => {
      if (this.#sessionId !== '' && (await this.#beat().catch(() => false))) return;
      const description = NodeDescription.fromPartial({ hostname: this.#hostname });
      const request = SessionRequest.fromPartial({ description });
      const messages = [Buffer.from(SessionRequest.encode(request).finish())];
      this.#sessionId = '';
      await this.call({ path: SESSION, messages, metadata: {} });
      if (this.#sessionId === '') throw new Error('there is no session');
    });
  }

  async report(taskId: string, status: Parameters<typeof TaskStatus.fromPartial>[0]) {
    const updates = [{ taskId, status: TaskStatus.fromPartial(status) }];
    const request = { sessionId: this.#sessionId, updates };
    await callUnary(this.#client, DispatcherService.updateTaskStatus, request, OPTIONS);
  }

  /** Resolves with the status when the call ends, and with undefined once it answered or was silent. */
  call({ path, messages, metadata }: HostileCall): Promise<number | undefined> {
    const headers = new Metadata();
    for (const [key, value] of Object.entries(metadata)) headers.set(key, value);
    const same = (bytes: Buffer) => bytes;
    // On the wire, all kinds of calls are alike.
    const call = this.#client.makeBidiStreamRequest(path, same, same, headers);
    return new Promise((resolve) => {
      const silence = systemClock.setTimer(SILENCE_MS, () => done(undefined));
      const done = (code: number | undefined) => {
        silence.cancel();
        resolve(code);
        call.cancel();
      };
      call.on('error', () => undefined);
      call.on('status', ({ code }) => done(code));
      call.on('data', (answer: Buffer) => {
        if (path === SESSION) this.#sessionId = SessionMessage.decode(answer).sessionId;
        done(undefined);
      });
      for (const message of messages) call.write(message);
      call.end();
    });
  }

  async #beat(): Promise<boolean> {
    const request = { sessionId: this.#sessionId, conntrackFull: false, shutdown: 0 };
    await callUnary(this.#client, DispatcherService.heartbeat, request, OPTIONS);
    return true;
  }
}

const OPTIONS = { clock: systemClock, timeoutMs: 10_000 };
