import type { Caller } from '../../../common/api/access/roles.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { NetworkSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackContent, StackEntry, StackSpec } from '../../../proto/gen/swarm/stacks.ts';
import { decodeCaller } from '../../admission/origin.ts';
import { authorizeTarget } from '../../admission/policy/authorize.ts';
import { judge, judgeRollback, mayRestore, type Subject } from '../../admission/policy/judge.ts';
import { refuseViolations } from '../../admission/policy/refusals.ts';
import { type Scope, scopeOf } from '../../admission/policy/scope.ts';
import { findByName } from '../../admission/stack/specs.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import type { ReadTx } from '../../store/types.ts';

interface RolloutKind {
  readonly isRollback: boolean;
  /** The revision that an automatic rollback undoes. */
  readonly failedRevisionId: string | undefined;
}

/**
 * Judges each write of a non-admin's rollout in its own transaction. Since the request, a name may have
 * passed to another owner, and an admin may have revoked a privilege.
 */
export class RolloutPolicy {
  readonly caller: Caller;
  readonly #kind: RolloutKind;
  /** By name, the specs of the services that the rollout removes before it writes them again. */
  readonly #replaced: ReadonlyMap<string, ServiceSpec | undefined>;
  #stacks: readonly string[] | undefined;

  /** Undefined for an admin's rollout. */
  static of(
    spec: StackSpec | undefined,
    content: StackContent,
    kind: RolloutKind,
  ): RolloutPolicy | undefined {
    return spec?.caller && new RolloutPolicy(decodeCaller(spec.caller), content, kind);
  }

  private constructor(caller: Caller, { changes }: StackContent, kind: RolloutKind) {
    this.caller = caller;
    this.#kind = kind;
    const replaced = changes.filter(({ action }) => action === 'replace');
    this.#replaced = new Map(replaced.map(({ name, before }) => [name, before]));
  }

  authorizeNetwork(tx: ReadTx, spec: NetworkSpec): void {
    const violations = judge(this.#scopeIn(tx), { kind: 'network', spec });
    refuseViolations(this.caller, `create network ${nameOf(spec)}`, violations);
  }

  /** For every step of `entry`, so that no service is removed for a successor that is then refused. */
  authorizeService(tx: ReadTx, entry: StackEntry): void {
    const caller = this.caller;
    for (const id of entry.replacedIds) authorizeTarget({ tx, caller }, 'update', 'service', id);
    const { spec, preStart } = serviceOf(entry);
    if (!spec) return;
    const current = findByName(tx, 'service', nameOf(spec));
    const stored = current?.spec ?? this.#replaced.get(nameOf(spec));
    const scope = this.#scopeIn(tx);
    const heldRoutes = entry.admission?.heldRoutes;
    if (!this.#kind.isRollback) {
      refuseViolations(
        caller,
        'deploy it',
        judge(scope, { kind: 'service', spec, preStart, stored, heldRoutes }),
      );
      return;
    }
    const held = this.#beforeFailedDeploy(current) ?? stored;
    const to: Subject = { kind: 'service', spec, stored: held, heldRoutes };
    refuseViolations(caller, 'restore it', judgeRollback(scope, held && { ...to, spec: held }, to));
  }

  /** The previous spec has revoked privileges, which a failure of this rollout could restore. */
  hasRevokedPrevious(tx: ReadTx, { spec, previousSpec }: Service): boolean {
    return !mayRestore(this.#scopeIn(tx), spec, previousSpec);
  }

  /** Lists the cluster's stacks once, since that reads every service. */
  #scopeIn(tx: ReadTx): Scope {
    const scope = scopeOf(tx, this.caller);
    const stacks = (): readonly string[] => {
      this.#stacks ??= scope.stacks();
      return this.#stacks;
    };
    return { ...scope, stacks };
  }

  /** An automatic rollback may restore what the failed deploy itself dropped, until the next update. */
  #beforeFailedDeploy(service: Service | undefined): ServiceSpec | undefined {
    const stamp = service?.stackStamp;
    return stamp && stamp.revisionId === this.#kind.failedRevisionId
      ? service.previousSpec
      : undefined;
  }
}
