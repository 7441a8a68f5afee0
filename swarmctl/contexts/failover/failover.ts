// Every command of a context with several managers loads this file. The rest loads after a failure.
import { existsSync } from 'node:fs';
import type { ClientRequest } from 'node:http';
import type { Command } from 'commander';
import {
  MANAGER_OF_HEADER,
  MISDIRECTED,
} from '../../../common/api/cluster/manager-precondition.ts';
import { ConnectionError } from '../../base/cli-error.ts';
import { ApiError, type Call, type Router } from '../../client/client.ts';
import type { FailoverInit } from './endpoints.ts';
import type { Choice, Recovery } from './recovery.ts';
import { scopeOf } from './scope.ts';

export const CONNECT_TIMEOUT_MS = 5_000;
/** A request that takes longer prompts a check of its manager. */
const STALL_MS = 3_000;
const KEEPALIVE_MS = 10_000;

export type RecoveryLoader = () => Promise<{ readonly Recovery: typeof Recovery }>;

/** Sends a context's cluster-wide requests to a manager that works, and all others to its own host. */
export class Failover implements Router {
  readonly #init: FailoverInit;
  readonly #loadRecovery: RecoveryLoader;
  readonly #state: { choice: Choice };
  #recovery: Promise<Recovery> | undefined;
  #recalled: Promise<void> | undefined;
  #isClusterWide = false;

  constructor(init: FailoverInit, loadRecovery: RecoveryLoader) {
    this.#loadRecovery = loadRecovery;
    this.#init = init;
    this.#state = { choice: { host: init.primary, hasPrecondition: true } };
  }

  select(command: Command): void {
    this.#isClusterWide = scopeOf(command) === 'cluster';
  }

  hostFor(isClusterWide: boolean): string {
    return isClusterWide || this.#isClusterWide ? this.#state.choice.host : this.#init.primary;
  }

  async send<T>(call: Call<T>): Promise<T> {
    if (!call.isClusterWide && !this.#isClusterWide) return this.#sendToNode(call);
    this.#recalled ??= this.#recall();
    await this.#recalled;
    const failures = new Map<string, Error>();
    for (;;) {
      // An upload cannot be sent twice, so a ping finds its manager.
      if (call.kind === 'upload' && !this.#state.choice.hasAnswered) await call.ping();
      const { choice } = this.#state;
      const began = performance.now();
      const headers: Record<string, string> = choice.hasPrecondition
        ? { [MANAGER_OF_HEADER]: this.#init.clusterId }
        : {};
      try {
        const result = await call.attempt(choice.host, headers, (request) => {
          watchConnection(request, choice.host);
          const isRead = call.kind === 'read';
          const isSshWrite = call.kind === 'write' && choice.host.startsWith('ssh:');
          if (isRead || isSshWrite) this.#watchStall(request, choice, isRead);
        });
        this.#answered(choice);
        return result;
      } catch (error) {
        if (call.signal?.aborted) throw error;
        if (!isOutage(error)) {
          if (error instanceof ApiError) this.#answered(choice);
          throw error;
        }
        const failure = { error: error as Error, tookMs: performance.now() - began };
        await (await this.#load()).after(call, choice, failure, failures);
      }
    }
  }

  async #sendToNode<T>(call: Call<T>): Promise<T> {
    const { primary } = this.#init;
    try {
      return await call.attempt(primary, {}, (request) => watchConnection(request, primary));
    } catch (error) {
      throw error instanceof ConnectionError ? (await this.#load()).nodeError(error) : error;
    }
  }

  async #recall(): Promise<void> {
    if (existsSync(this.#init.outageFile)) await (await this.#load()).recall();
  }

  #answered(choice: Choice): void {
    if (choice.notice) this.#init.options.onWarning?.(choice.notice);
    choice.notice = undefined;
    choice.hasAnswered = true;
  }

  /** A shared SSH login to a dead host, or a frozen daemon, accepts a request and never answers. */
  #watchStall(request: ClientRequest, choice: Choice, isRead: boolean): void {
    let check: AbortController | undefined;
    const timer = setTimeout(async () => {
      check = new AbortController();
      const error = await (await this.#load()).checkStall(choice, isRead, check.signal);
      if (error && !check.signal.aborted) request.destroy(error);
    }, STALL_MS);
    const end = () => {
      clearTimeout(timer);
      check?.abort();
    };
    request.once('response', end).once('close', end);
  }

  #load(): Promise<Recovery> {
    this.#recovery ??= this.#loadRecovery().then(
      ({ Recovery }) => new Recovery(this.#init, this.#state),
    );
    return this.#recovery;
  }
}

/** The manager cannot serve the cluster, as opposed to refusing this request. */
function isOutage(error: unknown): boolean {
  const { code = '', status } = error as { code?: string; status?: number };
  if (error instanceof ConnectionError || status === MISDIRECTED) return true;
  return /^(SWM_(NOT_MANAGER|LOCKED|NO_LEADER)|ECONNRESET|EPIPE)$/.test(code);
}

/** Bounds the time to connect, and marks the errors that precede the request. `ssh` does both itself. */
function watchConnection(request: ClientRequest, host: string): void {
  if (host.startsWith('ssh:')) return;
  let isConnected = false;
  const timer = setTimeout(
    () => request.destroy(Object.assign(new Error('connection timed out'), { code: 'ETIMEDOUT' })),
    CONNECT_TIMEOUT_MS,
  );
  request.once('close', () => clearTimeout(timer));
  request.on('error', (error) => Object.assign(error, { isUnsent: !isConnected }));
  request.once('socket', (socket) => {
    socket.once('encrypted' in socket ? 'secureConnect' : 'connect', () => {
      isConnected = true;
      clearTimeout(timer);
      // A stream from a dead host would otherwise wait forever.
      socket.setKeepAlive(true, KEEPALIVE_MS);
    });
  });
}
