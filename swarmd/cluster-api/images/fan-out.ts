import { setMaxListeners } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { FastifyReply } from 'fastify';
import { SwarmError } from '../../../common/base/errors.ts';
import { RESPONSE_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { clientSignal, progressReply } from '../../api/http/stream-reply.ts';
import type { ClusterCall, UnreachableNode } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { withQuery } from '../../node-rpc/paths.ts';
import { failureReason, jsonLines, responseTo } from '../../node-rpc/response.ts';
import { reasonsByNode } from '../reasons.ts';

/** A line of a progress stream. */
interface ProgressLine {
  readonly id?: string;
  readonly error?: string;
}

interface Targets {
  readonly path: string;
  readonly nodes: readonly ClusterNode[];
  /** Target nodes that are unreachable. */
  readonly unreachable: readonly UnreachableNode[];
}

/**
 * Streams one request to several nodes, at the pace of the slowest, and merges their progress. Failed
 * nodes are named; the operation succeeds if any node does.
 */
export function fanOut(
  call: ClusterCall,
  reply: FastifyReply,
  { path, nodes, unreachable }: Targets,
): Promise<void> {
  const { request } = reply;
  const signal = clientSignal(reply);
  // One listener per node.
  setMaxListeners(0, signal);
  const auth = request.headers['x-registry-auth'];
  const type = request.headers['content-type'];
  return progressReply(reply, async (emit) => {
    const emitted = new Set<string>();
    const relay = (node: ClusterNode, line: ProgressLine) => {
      if (line.id) return emit({ ...line, id: `${node.name} ${line.id}` });
      // Emit a line only once if several nodes send it.
      const text = JSON.stringify(line);
      if (!emitted.has(text)) emit(line);
      emitted.add(text);
    };
    const requests = nodes.map((node) =>
      call.request(node, 'POST', withQuery(request, path), {
        ...{ 'x-registry-auth': auth, 'content-type': type },
      }),
    );
    const done = nodes.map(async (node, i) => {
      const response = await responseTo(requests[i] as ClientRequest, signal);
      await follow(response, (line) => relay(node, line));
    });
    const outcomes = Promise.allSettled(done);
    await sendToAll(request.raw, requests);
    const failures = (await outcomes).flatMap((outcome, i) =>
      outcome.status === 'rejected'
        ? [{ node: nodes[i]?.name ?? '', reason: failureReason(outcome.reason) }]
        : [],
    );
    if (failures.length === nodes.length) {
      const isOne = new Set(failures.map(({ reason }) => reason)).size === 1;
      const reason = isOne ? failures[0]?.reason : reasonsByNode(failures);
      throw new SwarmError('SWM_NOT_FOUND', reason || 'no node is available');
    }
    const without = [
      ...failures,
      ...unreachable.map(({ node, reason }) => ({ node: node.name, reason })),
    ];
    if (without.length > 0) emit({ status: `Failed on ${reasonsByNode(without)}` });
  });
}

/** Relays a node's progress; rejects if the node reports an error. */
export async function follow(
  response: IncomingMessage,
  relay: (line: ProgressLine) => void,
): Promise<void> {
  let statusBytes = 0;
  for await (const line of jsonLines<ProgressLine & { readonly message?: string }>(response)) {
    if (line.error) throw new Error(line.error);
    if ((response.statusCode ?? 500) >= 400) throw new Error(line.message ?? JSON.stringify(line));
    // The manager keeps the lines without an ID, to drop duplicates.
    if (!line.id) statusBytes += Buffer.byteLength(JSON.stringify(line));
    checkLimit(RESPONSE_LIMITS.nodeStatusLines, 'response', statusBytes);
    relay(line);
  }
}

async function sendToAll(
  source: AsyncIterable<Buffer>,
  targets: readonly ClientRequest[],
): Promise<void> {
  for await (const chunk of source) {
    await Promise.all(targets.map((target) => sent(target, chunk)));
  }
  for (const target of targets) target.end();
}

/** Resolves when the target has drained or closed. */
function sent(target: ClientRequest, chunk: Buffer): Promise<void> {
  if (target.destroyed || target.write(chunk)) return Promise.resolve();
  return new Promise((resolve) => {
    target.once('drain', resolve);
    target.once('close', resolve);
  });
}
