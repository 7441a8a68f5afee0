import { waitFor } from '../../common/async/abort.ts';
import { type Clock, sleep, type Timer } from '../../common/async/clock.ts';
import { deadline, within } from '../../common/async/deadline.ts';
import {
  type ErrorCode,
  errorMessage,
  isSwarmError,
  SwarmError,
} from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import type { EngineApi, SwarmAttacher } from '../engine/types.ts';
import { attachmentEndpoint } from './container/endpoints.ts';
import type { ManagerConnection } from './session/connection.ts';

export interface AttacherComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The connection of the session, waited for while there is none. */
  readonly connection: (signal: AbortSignal) => Promise<ManagerConnection>;
  /** Those of this node that have not ended. */
  readonly tasks: () => readonly Task[];
  readonly onTask: (listener: (task: Task) => void) => () => void;
  readonly engine: Pick<EngineApi, 'attachments' | 'reattach'>;
}

type AttachRequest = Parameters<SwarmAttacher['attach']>[0];
type Attached = Awaited<ReturnType<SwarmAttacher['attach']>>;

const ATTACH_TIMEOUT_MS = 20_000;
/** Whoever removes a container waits for it, so that its network can be removed next. */
const DETACH_TIMEOUT_MS = 3_000;
/** All assignments of a session come at once. */
const RECONCILE_DELAY_MS = 500;
const RECONCILE_RETRY_MS = 10_000;
const REQUEST_RETRY_MS = 200;
/** A leader died, or nobody leads yet. */
const FOR_NEXT_LEADER: readonly ErrorCode[] = [
  'SWM_LEADER_LOST',
  'SWM_NO_LEADER',
  'SWM_NOT_LEADER',
  'SWM_UNAVAILABLE',
];

/**
 * Gets addresses on swarm networks for containers that are no tasks. The managers count such an address
 * as a task of this node, and tell the node of it with each session. What none of its containers has is
 * given back then, whatever died before it could be; what only a container knows of is asked for anew.
 */
export class Attacher implements SwarmAttacher {
  readonly #components: AttacherComponents;
  /** Containers whose attachment is under way, so that no record names it yet. */
  readonly #attaching = new Set<string>();
  #reconciling: Timer | undefined;
  #isStopped = false;
  #work: Promise<void> = Promise.resolve();

  constructor(components: AttacherComponents) {
    this.#components = components;
  }

  /** The managers have told what they assign to this node: all of it, and changes since. */
  onAssignments(): void {
    this.#reconcileAfter(RECONCILE_DELAY_MS);
  }

  /** What is assigned to this node is not told any more, so that nothing follows from it. */
  stop(): void {
    this.#isStopped = true;
    this.#reconciling?.cancel();
  }

  /**
   * Asks for an attachment and waits until it is assigned to this node with its addresses. Throws
   * what the manager says, with `Could not attach to network X: ` before it, or SWM_TIMEOUT.
   */
  async attach(request: AttachRequest, signal?: AbortSignal): Promise<Attached> {
    const held = this.#components.tasks().find((task) => isHeld(task, request));
    // It was told to this node and nobody took it back: no manager has to be there.
    if (held) return attached(held, request);
    const limit = deadline(this.#components.clock, ATTACH_TIMEOUT_MS, signal);
    const ended = limit.signal;
    let attachmentId = '';
    this.#attaching.add(request.containerId);
    try {
      const { containerId, network: target, aliases, addresses } = request;
      const config = { target, aliases, addresses };
      ({ attachmentId } = await this.#ask(ended, (connection) =>
        connection.attachNetwork({ containerId, config }, ended),
      ));
      return attached(await this.#assigned(attachmentId, ended), request);
    } catch (error) {
      // The caller is told already.
      if (attachmentId) void this.detach(attachmentId);
      if (limit.isOver) {
        if (isSwarmError(error, ...FOR_NEXT_LEADER)) throw error;
        throw attachmentId ? noAddressError(request.network) : noManagerError(request.network);
      }
      throw ended.aborted ? ended.reason : attachError(request.network, error);
    } finally {
      this.#attaching.delete(request.containerId);
      limit.cancel();
    }
  }

  async detach(attachmentId: string): Promise<void> {
    await this.#tryRelease(attachmentId);
  }

  /** False when the managers do not answer: then it is tried again later. */
  async #tryRelease(attachmentId: string): Promise<boolean> {
    const { clock, logger } = this.#components;
    const late = () => new SwarmError('SWM_TIMEOUT', 'no manager responded');
    try {
      await within(clock, { ms: DETACH_TIMEOUT_MS, late }, (limit) =>
        this.#ask(limit, (connection) => connection.detachNetwork({ attachmentId }, limit)),
      );
      return true;
    } catch (error) {
      // Gone is what was wanted.
      if (isSwarmError(error, 'SWM_NOT_FOUND')) return true;
      logger.info(
        { attachmentId, err: errorMessage(error) },
        'failed to release network attachment, will retry',
      );
      this.#reconcileAfter(RECONCILE_RETRY_MS);
      return false;
    }
  }

  /**
   * Asks the next leader when one dies over a call, whatever it did: an attachment replaces an earlier one
   * of the same container, and one that is gone need not be given back.
   */
  async #ask<T>(
    signal: AbortSignal,
    call: (connection: ManagerConnection) => Promise<T>,
  ): Promise<T> {
    let failure: unknown;
    for (;;) {
      try {
        if (failure) await sleep(this.#components.clock, REQUEST_RETRY_MS, signal);
        return await call(await this.#components.connection(signal));
      } catch (error) {
        // What a manager said tells more than that the time is over.
        if (signal.aborted) throw failure ?? error;
        if (!isSwarmError(error, ...FOR_NEXT_LEADER)) throw error;
        failure = error;
      }
    }
  }

  #reconcileAfter(ms: number): void {
    if (this.#isStopped) return;
    this.#reconciling ??= this.#components.clock.setTimer(ms, () => {
      this.#reconciling = undefined;
      this.#work = this.#work.then(() => this.#releaseAttachment()).then(() => this.#reattach());
    });
  }

  async #releaseAttachment(): Promise<void> {
    const { engine, logger, tasks } = this.#components;
    const inUse = () => new Set(engine.attachments().map(({ id }) => id));
    let used = inUse();
    for (const task of tasks()) {
      if (this.#isStopped) return;
      const containerId = containerOf(task);
      if (containerId === undefined || used.has(task.id)) continue;
      if (this.#attaching.has(containerId)) {
        this.#reconcileAfter(RECONCILE_RETRY_MS);
        continue;
      }
      const details = { attachmentId: task.id, containerId };
      logger.info(details, 'releasing unused network attachment');
      if (!(await this.#tryRelease(task.id))) return;
      // Meanwhile one that was being made may have been taken.
      used = inUse();
    }
  }

  /** Of a node that was away for too long, or managers that were restored from a backup. */
  async #reattach(): Promise<void> {
    const { engine, logger, tasks } = this.#components;
    const known = new Set(tasks().map(({ id }) => id));
    for (const lost of engine.attachments()) {
      if (this.#isStopped) return;
      if (known.has(lost.id) && !lost.isUnplugged) continue;
      if (this.#attaching.has(lost.containerId)) continue;
      if (!lost.isUnplugged) {
        logger.warn(lost, 'network attachment is unknown to the managers, requesting a new one');
      }
      await engine.reattach(lost).catch((error: unknown) => {
        logger.warn({ ...lost, err: errorMessage(error) }, 'failed to reattach container');
        this.#reconcileAfter(RECONCILE_RETRY_MS);
      });
    }
  }

  #assigned(taskId: string, signal: AbortSignal): Promise<Task> {
    const { tasks, onTask } = this.#components;
    return waitFor(signal, (resolve) => {
      const look = (task: Task) => {
        if (task.id === taskId && task.networks.length > 0) resolve(task);
      };
      for (const task of tasks()) look(task);
      return onTask(look);
    });
  }
}

/** The container that a task attaches; undefined for tasks that run one of their own. */
function containerOf({ spec }: Task): string | undefined {
  return spec?.runtime?.$case === 'attachment' ? spec.runtime.attachment.containerId : undefined;
}

/** Its user may have asked for another address since. */
function isHeld({ id, networks }: Task, { addresses, held, network }: AttachRequest): boolean {
  const [one] = networks;
  const names = [one?.network?.id, one?.network?.spec?.annotations?.name];
  const has = one?.addresses.map((address) => address.split('/', 1)[0]) ?? [];
  return (
    held.includes(id) &&
    names.includes(network) &&
    addresses.every((address) => has.includes(address))
  );
}

function attached(task: Task, request: AttachRequest): Attached {
  const [attachment] = task.networks;
  if (!attachment) throw new TypeError('an assigned attachment must have a network');
  const { aliases } = request;
  const endpoint = { ...attachmentEndpoint(attachment), aliases, taskId: task.id };
  return { attachmentId: task.id, endpoint };
}

function noManagerError(network: string): SwarmError {
  return new SwarmError(
    'SWM_TIMEOUT',
    `attaching to network ${network} failed: no manager responded`,
    {
      hint: 'Managers allocate addresses on this network. Check that they are running and reachable from this node, then start the container again.',
    },
  );
}

function noAddressError(network: string): SwarmError {
  return new SwarmError(
    'SWM_TIMEOUT',
    `attaching to network ${network} failed: no address was allocated`,
    {
      hint: `The container and this node each need an address. Run "network inspect ${network}" on a manager to see how many are free.`,
    },
  );
}

function attachError(network: string, error: unknown): unknown {
  if (!isSwarmError(error, 'SWM_PERMISSION_DENIED')) return error;
  return new SwarmError(
    'SWM_PERMISSION_DENIED',
    `Could not attach to network ${network}: rpc error: code = PermissionDenied ` +
      `desc = ${error.message}`,
    { cause: error },
  );
}
