import { METHOD_RULES } from '../../../../manager/access/ca/index.ts';
import { IssueNodeCertificateRequest } from '../../../../proto/gen/swarm/ca.ts';
import { ForwardedCalls } from '../../../../proto/gen/swarm/control.ts';
import {
  AssignmentsRequest,
  AttachNetworkRequest,
  DetachNetworkRequest,
  HeartbeatRequest,
  SessionRequest,
  UpdateTaskStatusRequest,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import { PublishLogsMessage, SubscribeLogsRequest } from '../../../../proto/gen/swarm/logs.ts';
import { RaftJoinRequest, RaftMessageBatch } from '../../../../proto/gen/swarm/raft.ts';
import fc from '../../../support/fast-check.ts';
import { anyMessage, damaged } from './wire.ts';

/** What a worker can know, and what it can guess at best. */
export interface Knowledge {
  readonly sessionId: string;
  /** Ids of tasks, nodes, networks, subscriptions, its own and others'. */
  readonly ids: readonly string[];
  readonly csr: Buffer;
}

export interface HostileCall {
  readonly path: string;
  readonly messages: readonly Buffer[];
  readonly metadata: Readonly<Record<string, string>>;
}

/** These end the node's part in the swarm, and are tried at the end. */
const LAST = ['/swarm.NodeCA/Withdraw', '/swarm.Dispatcher/Leave'];

/** Any call to any method: messages of the right type with odd content, damaged, or of any type. */
export function hostileCalls(known: Knowledge): fc.Arbitrary<HostileCall> {
  const typed = typedMessages(known);
  const calls = Object.keys(METHOD_RULES)
    .filter((path) => !LAST.includes(path))
    .map((path) => {
      const wellFormed = typed[path] ?? anyMessage;
      const message = fc.oneof(
        { arbitrary: wellFormed, weight: 6 },
        { arbitrary: damaged(wellFormed), weight: 2 },
        { arbitrary: anyMessage, weight: 1 },
        {
          arbitrary: fc.uint8Array({ maxLength: 60 }).map((bytes) => Buffer.from(bytes)),
          weight: 1,
        },
      );
      const messages = fc.array(message, { minLength: 1, maxLength: 2 });
      return fc.record({ path: fc.constant(path), messages, metadata: claims(known) });
    });
  return fc.oneof(...calls);
}

/** What a caller may say of itself. */
function claims({ ids }: Knowledge): fc.Arbitrary<Record<string, string>> {
  const id = fc.constantFrom(...ids);
  const value = fc.oneof(id, fc.constantFrom('swarm-manager', '1', '12345'));
  const key = fc.constantFrom(
    'swarm-caller-node',
    'swarm-caller-ou',
    'swarm-caller-cluster',
    'swarm-forwarded-by',
    'swarm-raft-from',
    'swarm-raft-to',
    'swarm-raft-addr',
  );
  return fc.dictionary(key, value, { maxKeys: 4 });
}

const codePoint = fc.integer({ min: 0, max: 0x10ffff });

function typedMessages({ sessionId, ids, csr }: Knowledge): Record<string, fc.Arbitrary<Buffer>> {
  const text = fc.oneof(
    fc.constantFrom(...ids, ''),
    fc.array(codePoint, { maxLength: 30 }).map((codes) => String.fromCodePoint(...codes)),
    fc.integer({ min: 1, max: 12_000 }).map((length) => 'x'.repeat(length)),
  );
  const texts = fc.array(text, { maxLength: 3 });
  const number = fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.constantFrom(0, 1, -1));
  const small = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
  const date = fc.date({ noInvalidDate: true });
  const session = fc.oneof({ arbitrary: fc.constant(sessionId), weight: 9 }, text);
  const option = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined });
  const encoded = <T>(type: Encoder<T>, content: fc.Arbitrary<object>) =>
    content.map((fields) => Buffer.from(type.encode(type.fromPartial(fields as never)).finish()));

  const state = fc.oneof(
    fc.constantFrom(0, 64, 192, 256, 320, 384, 448, 512, 576, 640, 704, 768, 800, 832),
    small,
  );
  const port = fc.record({ name: text, protocol: small, targetPort: fc.nat(), publishMode: small });
  const status = fc.record({
    timestamp: option(date),
    state,
    message: text,
    err: text,
    container: option(fc.record({ containerId: text, pid: small, exitCode: small })),
    portStatus: option(fc.record({ ports: fc.array(port, { maxLength: 3 }) })),
    appliedBy: text,
  });
  const description = fc.record({
    hostname: text,
    platform: option(fc.record({ architecture: text, os: text })),
    resources: option(fc.record({ nanoCpus: number, memoryBytes: number })),
    engine: option(
      fc.record({ engineVersion: text, labels: fc.dictionary(text, text, { maxKeys: 3 }) }),
    ),
    tlsInfo: option(fc.record({ trustRoot: text })),
  });
  const line = fc.record({
    context: option(fc.record({ serviceId: text, nodeId: text, taskId: text })),
    timestamp: option(date),
    stream: small,
    data: text.map((each) => Buffer.from(each)),
  });
  const raftMessage = fc.record({
    type: fc.nat({ max: 30 }),
    from: fc.nat(),
    to: fc.nat(),
    term: fc.maxSafeNat(),
    index: fc.maxSafeNat(),
  });
  const heartbeat = encoded(HeartbeatRequest, fc.record({ sessionId: session }));
  const statusReport = encoded(
    UpdateTaskStatusRequest,
    fc.record({
      sessionId: session,
      updates: fc.array(fc.record({ taskId: text, status: option(status) }), { maxLength: 4 }),
    }),
  );
  return {
    '/swarm.NodeCA/IssueNodeCertificate': encoded(
      IssueNodeCertificateRequest,
      fc.record({
        csr: fc.oneof(fc.constant(csr), damaged(fc.constant(csr))),
        token: fc.oneof(fc.constant(''), text),
        availability: small,
      }),
    ),
    '/swarm.Dispatcher/Session': encoded(
      SessionRequest,
      fc.record({ description: option(description), sessionId: session }),
    ),
    '/swarm.Dispatcher/Heartbeat': heartbeat,
    '/swarm.Dispatcher/Heartbeats': heartbeat,
    '/swarm.Dispatcher/Assignments': encoded(AssignmentsRequest, fc.record({ sessionId: session })),
    '/swarm.Dispatcher/UpdateTaskStatus': statusReport,
    '/swarm.Dispatcher/UpdateTaskStatuses': statusReport,
    '/swarm.ResourceAllocator/AttachNetwork': encoded(
      AttachNetworkRequest,
      fc.record({
        containerId: text,
        config: option(fc.record({ target: text, aliases: texts, addresses: texts })),
      }),
    ),
    '/swarm.ResourceAllocator/DetachNetwork': encoded(
      DetachNetworkRequest,
      fc.record({ attachmentId: text }),
    ),
    '/swarm.LogBroker/PublishLogs': encoded(
      PublishLogsMessage,
      fc.record({
        subscriptionId: text,
        messages: fc.array(line, { maxLength: 3 }),
        close: fc.boolean(),
      }),
    ),
    '/swarm.Logs/SubscribeLogs': encoded(
      SubscribeLogsRequest,
      fc.record({ selector: fc.record({ serviceIds: texts, nodeIds: texts, taskIds: texts }) }),
    ),
    '/swarm.ControlStream/Forward': encoded(
      ForwardedCalls,
      fc.record({
        calls: fc.array(
          fc.record({
            id: fc.nat(),
            method: fc.constantFrom('removeService', 'removeNode', 'removeSecret', 'constructor'),
            request: text.map((id) =>
              Buffer.concat([Buffer.from([10, id.length % 128]), Buffer.from(id)]),
            ),
          }),
          { maxLength: 3 },
        ),
      }),
    ),
    '/swarm.Raft/StreamMessages': encoded(
      RaftMessageBatch,
      fc.record({ messages: fc.array(raftMessage, { maxLength: 3 }) }),
    ),
    '/swarm.RaftMembershipService/Join': encoded(
      RaftJoinRequest,
      fc.record({ addr: text, raftId: fc.nat() }),
    ),
  };
}

interface Encoder<T> {
  encode(message: T): { finish(): Uint8Array };
  fromPartial(fields: never): T;
}
