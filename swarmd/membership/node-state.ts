import { Listeners } from '../../common/async/listeners.ts';
import type { SwarmError } from '../../common/base/errors.ts';
import type { ManagerApi } from '../../manager/index.ts';
import { NodeRole } from '../../proto/gen/swarm/types.ts';
import { sessionVersionWarnings } from '../api/convert/cluster/version-warnings.ts';
import type { LocalNodeState, SwarmNodeState } from '../api/node-api.ts';
import { splitHostPort } from '../machine/addresses.ts';
import type { Membership } from './membership.ts';
import type { NodeRecord } from './node-files.ts';

/** A manager whose keys are encrypted until it is unlocked. */
export interface LockedNode {
  readonly nodeId: string;
  readonly record: NodeRecord;
}

/**
 * This node's swarm state: not a member, a member, or a member that cannot take part, and why.
 * A passive holder: callers update it with `set`, `notify`, `lock` or `damaged`.
 */
export class NodeState {
  membership: Membership | undefined;
  readonly #listeners = new Listeners();
  #phase: LocalNodeState = 'inactive';
  #error = '';
  #locked: LockedNode | undefined;
  #damage: SwarmError | undefined;

  get phase(): LocalNodeState {
    return this.#phase;
  }

  /** Why the phase is `error`; '' otherwise. */
  get error(): string {
    return this.#error;
  }

  get locked(): LockedNode | undefined {
    return this.#locked;
  }

  /** Why the stored membership cannot be loaded; cleared by leaving. */
  get damage(): SwarmError | undefined {
    return this.#damage;
  }

  get manager(): ManagerApi | undefined {
    return this.membership?.manager;
  }

  state(): SwarmNodeState {
    const { membership } = this;
    const { nodeId = '', record } = membership ?? this.#locked ?? {};
    const versionWarnings = sessionVersionWarnings(membership?.session);
    return {
      nodeId,
      nodeAddr: record ? (splitHostPort(record.advertiseAddr, 0)?.host ?? '') : '',
      localNodeState: this.#phase,
      role: this.#role(),
      error:
        this.#error ||
        membership?.problem ||
        textOf(membership?.manager?.failure) ||
        (membership?.connectionProblem ?? ''),
      remoteManagers: this.#managers(),
      ...(versionWarnings.length > 0 ? { versionWarnings } : {}),
    };
  }

  onChange(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  set(phase: LocalNodeState, error = ''): void {
    this.#phase = phase;
    this.#error = error;
    this.notify();
  }

  lock(node: LockedNode): void {
    this.#locked = node;
    this.set('locked');
  }

  damaged(error: SwarmError): void {
    this.membership = undefined;
    this.#damage = error;
    this.set('error', textOf(error));
  }

  /** Clears the lock and the damage: the node was unlocked, or its stored state is being removed. */
  open(): void {
    this.#locked = undefined;
    this.#damage = undefined;
  }

  notify(): void {
    this.#listeners.emit();
  }

  /** A manager knows the other managers from its Raft log, even without a session. */
  #managers(): SwarmNodeState['remoteManagers'] {
    const members = this.manager?.members() ?? [];
    if (members.length > 0) return members.map(({ nodeId, addr }) => ({ nodeId, addr }));
    return (this.membership?.session?.managers ?? []).flatMap(({ peer }) =>
      peer ? [{ nodeId: peer.nodeId, addr: peer.addr }] : [],
    );
  }

  #role(): SwarmNodeState['role'] {
    if (this.#locked) return 'manager';
    const roles = { [NodeRole.WORKER]: 'worker', [NodeRole.MANAGER]: 'manager' } as const;
    const role = this.membership?.role ?? NodeRole.UNRECOGNIZED;
    return role === NodeRole.UNRECOGNIZED ? 'none' : roles[role];
  }
}

function textOf(failure: SwarmError | undefined): string {
  return failure ? `${failure.message.replace(/\.$/, '')}. ${failure.hint ?? ''}`.trim() : '';
}
