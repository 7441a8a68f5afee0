// Applies the table of policies: on the leader, or for a leader that ignores a request's caller.

import type { Caller } from '../../../common/api/access/roles.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { restrictedCaller } from '../../admission/origin.ts';
import type { Actor } from '../../admission/policy/authorize.ts';
import { lacksRight } from '../../admission/policy/refusals.ts';
import type { ControlContext } from '../../admission/write.ts';
import { withStackLock } from '../../stacks/new-revision.ts';
import type { ReadTx } from '../../store/types.ts';
import { type OperationName, POLICIES, type Policy } from '../policies.ts';

/** Runs `handler` with the checks of its caller in the context. */
export async function runAuthorized<C extends ControlContext>(
  context: C,
  name: OperationName,
  request: never,
  handler: (context: C, request: never) => Promise<unknown>,
): Promise<unknown> {
  const caller = restrictedCaller(context.origin);
  if (!caller) return handler(context, request);
  const { store } = context;
  const { check, scan, isStackOperation } = policyFor(caller, name);
  const checked = { ...context, authorize: (tx: ReadTx) => check({ tx, caller }, request) };
  if (!scan) return handler(checked, request);
  const authorizeScan = async (): Promise<void> => {
    // An empty write fails on a former leader, and waits until every proposal is visible.
    await store.update(checked.authorize);
    await new TimeSlices(context, 'policy').run(scan({ tx: store.draft(), caller }, request));
  };
  if (isStackOperation) return handler({ ...checked, authorizeScan }, request);
  return withStackLock(store, async () => {
    await authorizeScan();
    return handler(checked, request);
  });
}

/** Judges a request on the forwarding manager. Resolves with the request to forward. */
export async function authorizeForwarded(
  pacing: Pacing,
  actor: Actor,
  name: OperationName,
  sent: unknown,
): Promise<unknown> {
  const { check, scan, pin } = policyFor(actor.caller, name);
  check(actor, sent);
  const request = pin ? pin(actor.tx, sent) : sent;
  if (scan) await new TimeSlices(pacing, 'policy').run(scan(actor, request));
  return request;
}

function policyFor(caller: Caller, name: OperationName): Policy<unknown> {
  const policy = POLICIES[name];
  if (typeof policy !== 'object') throw lacksRight(caller, 'admin', `run the operation ${name}`);
  return policy as unknown as Policy<unknown>;
}
