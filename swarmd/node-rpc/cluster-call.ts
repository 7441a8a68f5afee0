import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { FastifyRequest } from 'fastify';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { parseJson, stringifyJson } from '../../common/formats/json/exact.ts';
import type { ManagerApi } from '../../manager/index.ts';
import { callerOf } from '../api/access/caller.ts';
import { requireManager } from '../api/guards.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import type { NodeApiClient } from './client.ts';
import { nodesNamed } from './names.ts';
import { type ClusterNode, clusterNodes, NodeUnreachableError } from './nodes.ts';
import { CALLER_HEADER } from './protocol.ts';
import { failureReason, responseText } from './response.ts';

/** A node that has not responded by then is reported as unreachable. */
const RESPONSE_TIMEOUT_MS = 2_000;
/** For a node that gossip considers dead. The managers mark it down later, and it may be back already. */
const SUSPECT_TIMEOUT_MS = 200;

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
  /** Disables the timeout, for long operations. */
  readonly isSlow?: boolean;
  /** Replaces the default timeout of `askAll`. */
  readonly timeoutMs?: number;
  /** Also tries a node that is marked down, which may still be reachable. */
  readonly isForDown?: boolean;
}

export interface NodeResponse {
  readonly node: ClusterNode;
  readonly status: number;
  readonly json: unknown;
}

export interface NodeResponses {
  readonly answers: readonly NodeResponse[];
  readonly unreachable: readonly UnreachableNode[];
}

export interface UnreachableNode {
  readonly node: ClusterNode;
  readonly reason: string;
}

/** One cluster API request: its caller, and a snapshot of the nodes. */
export class ClusterCall {
  readonly manager: ManagerApi;
  readonly nodes: readonly ClusterNode[];
  /** The manager that received the request. */
  readonly own: ClusterNode;
  readonly isRemoval: boolean;
  readonly #components: ClusterComponents;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #client: IncomingMessage;
  readonly #version: string;

  /** Throws SWM_NOT_MANAGER unless this node is a manager. */
  constructor(components: ClusterComponents, request: FastifyRequest) {
    this.#components = components;
    this.manager = requireManager(components.node);
    this.nodes = this.manager.readLocal(clusterNodes);
    const [own] = nodesNamed(components.node.state().nodeId, this.nodes);
    this.own = own;
    this.isRemoval = request.method === 'DELETE';
    this.#headers = { [CALLER_HEADER]: describeCaller(request.raw) };
    this.#client = request.raw;
    this.#version = /^\/v\d+\.\d+(?=\/)/.exec(request.originalUrl)?.[0] ?? '';
  }

  /** Starts a request to a node's engine, with the client's API version. */
  request(
    { id }: ClusterNode,
    method: string,
    path: string,
    headers: Readonly<Record<string, string | string[] | undefined>> = {},
  ) {
    const given = Object.entries(headers).filter(([, value]) => value !== undefined);
    return this.#components.engines.request(
      id,
      {
        method,
        path: `${this.#version}${path}`,
        headers: { ...Object.fromEntries(given), ...this.#headers } as Record<string, string>,
      },
      this.#client,
    );
  }

  /** Throws `NodeUnreachableError` if the node is unreachable or times out. */
  async ask(
    node: ClusterNode,
    nodeRequest: NodeRequest,
    timeoutMs = RESPONSE_TIMEOUT_MS,
  ): Promise<NodeResponse> {
    if (!nodeRequest.isForDown) requireUp(node);
    const late = () => new NodeUnreachableError(node);
    const ms = nodeRequest.isSlow ? Number.POSITIVE_INFINITY : timeoutMs;
    return within(this.#components.clock, { ms, late }, (signal) =>
      this.#ask(node, nodeRequest, signal),
    );
  }

  /** Queries nodes in parallel. Unreachable ones cause only a short delay. */
  async askAll(
    nodeRequest: NodeRequest | ((node: ClusterNode) => NodeRequest),
    nodes = this.nodes,
  ): Promise<NodeResponses> {
    const unreachable: UnreachableNode[] = [];
    const members = this.#components.node.netdriver.members();
    const suspects = new Set(members.flatMap(({ alive, nodeId }) => (alive ? [] : [nodeId])));
    const ask = (node: ClusterNode) => {
      const request = typeof nodeRequest === 'function' ? nodeRequest(node) : nodeRequest;
      const { timeoutMs = RESPONSE_TIMEOUT_MS } = request;
      const ms = suspects.has(node.id) ? SUSPECT_TIMEOUT_MS : timeoutMs;
      return this.ask(node, request, ms).then(refuseServerError);
    };
    const answers = await Promise.all(
      nodes.map((node) =>
        ask(node).catch((error: unknown) => {
          unreachable.push({ node, reason: failureReason(error) });
          return undefined;
        }),
      ),
    );
    return { answers: answers.filter((answer) => answer !== undefined), unreachable };
  }

  /** Finds an object that at most one node has, without waiting for the other nodes. */
  async find(path: string): Promise<NodeResponse | undefined> {
    const asked = this.nodes.map(async (node) => {
      const answer = await this.ask(node, { path });
      if (answer.status !== 200) throw new Error('not found');
      return answer;
    });
    return Promise.any(asked).catch(() => undefined);
  }

  #ask(node: ClusterNode, nodeRequest: NodeRequest, signal: AbortSignal): Promise<NodeResponse> {
    const { method = 'GET', path, body } = nodeRequest;
    const text = body === undefined ? undefined : stringifyJson(body);
    const headers = text === undefined ? {} : { 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      const request = this.request(node, method, path, headers);
      signal.addEventListener('abort', () => request.destroy(), { once: true });
      request.once('error', (error) => reject(new NodeUnreachableError(node, errorMessage(error))));
      request.once('response', (response) => {
        const read = responseText(response).then((content) => {
          const status = response.statusCode ?? 500;
          return { node, status, json: parse(content) };
        });
        read.then(resolve, (cause) =>
          reject(new Error(`node ${node.name}: ${errorMessage(cause)}`, { cause })),
        );
      });
      request.end(text);
    });
  }
}

/** Throws `NodeUnreachableError` for a node that is marked down. */
export function requireUp(node: ClusterNode): void {
  if (!node.isUp) throw new NodeUnreachableError(node, `node ${node.name} is down`);
}

/** Throws on a 5xx status, so that one failing node does not fail the whole request. */
function refuseServerError(answer: NodeResponse): NodeResponse {
  if (answer.status < 500) return answer;
  const { message = 'request failed' } = (answer.json ?? {}) as { message?: string };
  throw new Error(`node ${answer.node.name}: ${message}`);
}

function parse(text: string): unknown {
  return text === '' ? undefined : parseJson(text);
}

/** Root has no name of its own: it goes by its certificate's common name, or by the Unix socket. */
function describeCaller(request: IncomingMessage): string {
  const { Name, Via = 'socket' } = callerOf(request) ?? {};
  if (Via !== 'socket' && Via !== 'tls') return `${Name} (${Via})`;
  const { socket } = request;
  if (!(socket instanceof TLSSocket)) return 'cluster.sock';
  return `certificate ${socket.getPeerCertificate().subject?.CN ?? 'without a name'}`;
}
