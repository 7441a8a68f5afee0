import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { FastifyRequest } from 'fastify';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { errorMessage } from '../../common/errors.ts';
import type { ManagerApi } from '../../manager/index.ts';
import { requireManager } from '../api/guards.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import type { NodeApiClient } from './client.ts';
import { nodesNamed } from './names.ts';
import { type ClusterNode, clusterNodes, NodeUnreachableError } from './nodes.ts';
import { CALLER_HEADER } from './protocol.ts';

/** Whoever has not answered by then is left out, and named. */
const ANSWER_MS = 2_000;
/** For a node that gossip does not hear: the managers take longer to give it up, but it may be back. */
const UNHEARD_MS = 200;

export interface ClusterComponents {
  readonly node: SwarmNodeApi;
  readonly engines: NodeApiClient;
  readonly clock: Clock;
}

export interface NodeRequest {
  readonly method?: string;
  readonly path: string;
  /** JSON */
  readonly body?: unknown;
  /** For what takes its time; without it, the node is away when it does. */
  readonly isSlow?: boolean;
  /** Also for a node that the managers have given up: it may hear them all the same. */
  readonly isForDown?: boolean;
}

export interface NodeResponse {
  readonly node: ClusterNode;
  readonly status: number;
  readonly json: unknown;
}

export interface NodeResponses {
  readonly answers: readonly NodeResponse[];
  readonly away: readonly UnreachableNode[];
}

export interface UnreachableNode {
  readonly node: ClusterNode;
  readonly reason: string;
}

/** One request to the API of the cluster: who asks, and the nodes as they are now. */
export class ClusterCall {
  readonly manager: ManagerApi;
  readonly nodes: readonly ClusterNode[];
  /** The manager that is asked. */
  readonly own: ClusterNode;
  readonly #components: ClusterComponents;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #version: string;

  /** Throws SWM_NOT_MANAGER on a node that is none. */
  constructor(components: ClusterComponents, request: FastifyRequest) {
    this.#components = components;
    this.manager = requireManager(components.node);
    this.nodes = this.manager.readLocal(clusterNodes);
    const [own] = nodesNamed(components.node.state().nodeId, this.nodes);
    this.own = own;
    this.#headers = { [CALLER_HEADER]: askerOf(request.raw) };
    this.#version = /^\/v\d+\.\d+(?=\/)/.exec(request.originalUrl)?.[0] ?? '';
  }

  /** A request to a node's engine, in the version of the API that the client speaks. */
  request(
    { id }: ClusterNode,
    method: string,
    path: string,
    headers: Readonly<Record<string, string | string[] | undefined>> = {},
  ) {
    const given = Object.entries(headers).filter(([, value]) => value !== undefined);
    return this.#components.engines.request(id, {
      method,
      path: `${this.#version}${path}`,
      headers: { ...Object.fromEntries(given), ...this.#headers } as Record<string, string>,
    });
  }

  /** Throws `NodeUnreachableError` when the node is not reached, or does not answer in time. */
  async ask(
    node: ClusterNode,
    question: NodeRequest,
    patienceMs = ANSWER_MS,
  ): Promise<NodeResponse> {
    if (!question.isForDown) requireUp(node);
    const late = () => new NodeUnreachableError(node);
    const ms = question.isSlow ? Number.POSITIVE_INFINITY : patienceMs;
    return within(this.#components.clock, { ms, late }, (signal) =>
      this.#ask(node, question, signal),
    );
  }

  /** All at once; those that are away delay nobody for long. */
  async askAll(question: NodeRequest, nodes = this.nodes): Promise<NodeResponses> {
    const away: UnreachableNode[] = [];
    const members = this.#components.node.netdriver.members();
    const unheard = new Set(members.flatMap(({ alive, nodeId }) => (alive ? [] : [nodeId])));
    const patience = ({ id }: ClusterNode) => (unheard.has(id) ? UNHEARD_MS : ANSWER_MS);
    const answers = await Promise.all(
      nodes.map((node) =>
        this.#askSound(node, question, patience(node)).catch((error: unknown) => {
          away.push({ node, reason: errorMessage(error) });
          return undefined;
        }),
      ),
    );
    return { answers: answers.filter((answer) => answer !== undefined), away };
  }

  /** For what one node has at most: once that one has answered, nobody waits for the others. */
  async find(path: string): Promise<NodeResponse | undefined> {
    const asked = this.nodes.map(async (node) => {
      const answer = await this.ask(node, { path });
      if (answer.status !== 200) throw new Error('it is not there');
      return answer;
    });
    return Promise.any(asked).catch(() => undefined);
  }

  /** Rejects also for a node that failed: it must not spoil the answers of the others. */
  async #askSound(
    node: ClusterNode,
    question: NodeRequest,
    patienceMs: number,
  ): Promise<NodeResponse> {
    const answer = await this.ask(node, question, patienceMs);
    if (answer.status < 500) return answer;
    const { message = 'it failed' } = (answer.json ?? {}) as { message?: string };
    throw new Error(`node ${node.name}: ${message}`);
  }

  #ask(node: ClusterNode, question: NodeRequest, signal: AbortSignal): Promise<NodeResponse> {
    const { method = 'GET', path, body } = question;
    const text = body === undefined ? undefined : JSON.stringify(body);
    const headers = text === undefined ? {} : { 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      const request = this.request(node, method, path, headers);
      signal.addEventListener('abort', () => request.destroy(), { once: true });
      request.once('error', (error) => reject(new NodeUnreachableError(node, errorMessage(error))));
      request.once('response', (response) => {
        const read = readAll(response).then((bytes) => {
          const status = response.statusCode ?? 500;
          return { node, status, json: parse(bytes.toString()) };
        });
        read.then(resolve, reject);
      });
      request.end(text);
    });
  }
}

/** Throws `NodeUnreachableError` for a node that the managers have given up. */
export function requireUp(node: ClusterNode): void {
  if (!node.isUp) throw new NodeUnreachableError(node, `node ${node.name} is down`);
}

async function readAll(stream: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function parse(text: string): unknown {
  return text === '' ? undefined : JSON.parse(text);
}

/** The name in a client's certificate; who opens the socket needs none. */
function askerOf({ socket }: IncomingMessage): string {
  if (!(socket instanceof TLSSocket)) return 'cluster.sock';
  return `certificate ${socket.getPeerCertificate().subject?.CN ?? 'without a name'}`;
}
