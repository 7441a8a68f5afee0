import { dirname } from 'node:path';
import { MISDIRECTED } from '../../../common/api/cluster/manager-precondition.ts';
import { CliError, ConnectionError } from '../../base/cli-error.ts';
import { ApiError, type Call } from '../../client/client.ts';
import { describeError } from '../../output/context.ts';
import type { FailoverInit } from './endpoints.ts';
import { forgetOutage, recallOutage, rememberOutage } from './outage-file.ts';
import {
  dropDeadLogin,
  findManager,
  isLeaderless,
  isPortOpen,
  isStalled,
  type Search,
} from './probes.ts';

/** A failure that is quicker is cheap to repeat, and then commands return to the first manager at once. */
const SLOW_FAILURE_MS = 2_000;
const PORT_TIMEOUT_MS = 250;

/** The manager that gets cluster-wide requests. */
export interface Choice {
  readonly host: string;
  /** False when no manager has a leader: some commands, such as `why`, work without one. */
  readonly hasPrecondition: boolean;
  /** Printed and cleared with the first answer. */
  notice?: string | undefined;
  hasAnswered?: boolean;
}

interface Failure {
  readonly error: Error;
  readonly tookMs: number;
}

/** Replaces the chosen manager after it has failed. */
export class Recovery {
  readonly #init: FailoverInit;
  readonly #state: { choice: Choice };
  /** Concurrent requests share one search. */
  #replacing: Promise<Search> | undefined;

  constructor(init: FailoverInit, state: { choice: Choice }) {
    this.#init = init;
    this.#state = state;
  }

  /** Resolves if `call` may be sent again, to the new choice. `failures` are its earlier ones, by host. */
  async after(
    call: Call<unknown>,
    choice: Choice,
    failure: Failure,
    failures: Map<string, Error>,
  ): Promise<void> {
    const { error } = failure;
    choice.hasAnswered = false;
    if (!choice.hasPrecondition && error instanceof ApiError) {
      // The search has just failed. The next request repeats it, since a quorum may have returned.
      if (this.#state.choice === choice) this.#choose(choice.host, '', true);
      throw error;
    }
    if (call.kind === 'upload') throw error;
    if (call.kind === 'write' && !wasNotRun(error)) {
      if (error instanceof ApiError) throw error;
      this.#init.options.onWarning?.(
        `${choice.host} may have received this change, so it was not sent to another manager. Check its effect before you repeat it.`,
      );
      throw error;
    }
    const [first = error] = failures.values();
    // A second failure of one host ends the call.
    if (failures.has(choice.host)) throw error;
    failures.set(choice.host, error);
    if (this.#state.choice !== choice) return;
    this.#replacing ??= this.#replace(choice, failure, [...failures.keys()]).finally(() => {
      this.#replacing = undefined;
    });
    const { leaderless, problems } = await this.#replacing;
    if (this.#state.choice !== choice) return;
    // Without a working manager, one that responds gives its own answer.
    const { primary } = this.#init;
    const own = isMisdirected(failures.get(primary)) ? primary : undefined;
    const host = isLeaderless(error) ? choice.host : (leaderless ?? own);
    if (!host) throw withProblems(first, problems);
    this.#choose(host, reasonOf(error), false);
  }

  /** Resolves with the error for a read that waits for a dead manager, once another has been found. */
  async checkStall(
    choice: Choice,
    isRead: boolean,
    signal: AbortSignal,
  ): Promise<Error | undefined> {
    if (!isRead) await dropDeadLogin(this.#init, choice.host, signal);
    if (!isRead || !choice.hasPrecondition || !(await isStalled(this.#init, choice.host, signal)))
      return;
    const error = new ConnectionError(`${choice.host} does not respond`, 'no response', false);
    if (this.#state.choice === choice && !signal.aborted) {
      await this.#replace(choice, { error, tookMs: Infinity }, [choice.host], signal);
    }
    return this.#state.choice === choice ? undefined : error;
  }

  /** After an earlier command's timeout, the first manager gets only a brief chance to show that it is back. */
  async recall(): Promise<void> {
    const outage = await recallOutage(this.#init);
    if (!outage) return;
    const { primary, alternates } = this.#init;
    const isClosed = (await isPortOpen(primary, PORT_TIMEOUT_MS)) === false;
    const hosts = [...new Set([...(isClosed ? [] : [primary]), outage.host, ...alternates])];
    const { found } = await findManager(this.#init, hosts);
    if (!found || found === primary) return forgetOutage(this.#init);
    this.#choose(found, outage.reason, true);
    if (found !== outage.host) await rememberOutage(this.#init, found, outage.reason);
  }

  /** The error of a command for one node. */
  nodeError({ message, reason, isUnsent }: ConnectionError): Error {
    const { alternates, options } = this.#init;
    const certificates = options.tlscert ? `SWARM_CERT_PATH=${dirname(options.tlscert)} ` : '';
    const remedy = `This command acts on one node, so it does not fail over. To run it on another, use: ${certificates}swarmctl -H ${alternates[0]} …`;
    return new ConnectionError(`${message}\n${remedy}`, reason, isUnsent);
  }

  async #replace(
    choice: Choice,
    { error, tookMs }: Failure,
    excluded: readonly string[],
    signal?: AbortSignal,
  ): Promise<Search> {
    const { primary, alternates } = this.#init;
    const hosts = [...alternates, primary].filter((host) => !excluded.includes(host));
    const search = await findManager(this.#init, hosts, signal);
    if (!search.found || this.#state.choice !== choice) return search;
    const reason = reasonOf(error);
    if (search.found === primary) await forgetOutage(this.#init);
    else if (choice.host === primary && tookMs > SLOW_FAILURE_MS) {
      await rememberOutage(this.#init, search.found, reason);
    }
    if (this.#state.choice === choice) this.#choose(search.found, reason, true);
    return search;
  }

  #choose(host: string, reason: string, hasPrecondition: boolean): void {
    const { host: old, notice: unprinted } = this.#state.choice;
    const moved = `${old} is unavailable (${reason}); using the manager ${host}`;
    const notice = host === old ? unprinted : moved;
    this.#state.choice = { host, hasPrecondition, notice };
  }
}

function isMisdirected(error: Error | undefined): boolean {
  return error instanceof ApiError && error.status === MISDIRECTED;
}

/** Other errors can follow a write, as when a manager is demoted while it runs one. */
function wasNotRun(error: Error): boolean {
  if (error instanceof ApiError) return isMisdirected(error) || error.code === 'SWM_LOCKED';
  return error instanceof ConnectionError && error.isUnsent;
}

const REASONS: Readonly<Record<string, string>> = {
  SWM_NOT_MANAGER: 'not a manager of this cluster',
  SWM_LOCKED: 'locked',
  SWM_NO_LEADER: 'no quorum',
};

function reasonOf(error: Error): string {
  if (error instanceof ConnectionError) return error.reason;
  const known = error instanceof ApiError ? REASONS[error.code ?? ''] : undefined;
  return known ?? describeError(error).split('\n', 1)[0] ?? '';
}

/** An API error stays as it is, since callers act on its code. */
function withProblems(error: Error, problems: Search['problems']): Error {
  if (error instanceof ApiError || problems.size === 0) return error;
  const lines = [...problems].map(([host, problem]) => `  ${host}: ${reasonOf(problem)}`);
  const text = [describeError(error), 'No other manager is available:', ...lines].join('\n');
  return new CliError(text);
}
