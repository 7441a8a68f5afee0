import type { Role } from '../../../../common/api/access/roles.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { encodeCaller } from '../../../../manager/admission/origin.ts';
import type { OwnedKind } from '../../../../manager/model/owners.ts';
import type { Store } from '../../../../manager/store/types.ts';
import type { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import { Owner } from '../../../../proto/gen/swarm/owners.ts';
import { SecretSpec } from '../../../../proto/gen/swarm/specs.ts';

export const DENIED = { code: 'SWM_PERMISSION_DENIED' };

export function originOf(Role: Role, stack = 'app'): RequestOrigin {
  return { caller: encodeCaller({ Name: 'ann', Role, Stacks: [stack], Via: 'token' }) };
}

export function inStack(name: string, stack = 'app') {
  return { annotations: { name, labels: { [STACK_LABEL]: stack } } };
}

export function fileSpec(name: string, stack = 'app'): SecretSpec {
  return SecretSpec.fromPartial({ ...inStack(name, stack), data: Buffer.from('canary') });
}

/** Gives an object to the admins. */
export function takeOver(store: Store, kind: OwnedKind, name: string): Promise<void> {
  return store.update((tx) =>
    tx.update(kind, {
      ...tx.find(kind, { name })[0]!,
      owner: Owner.fromPartial({ isAssigned: true }),
    }),
  );
}
