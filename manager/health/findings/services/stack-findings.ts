import type { Finding, ObjectRef } from '../../../../common/api/health/findings.ts';
import { plural } from '../../../../common/base/text.ts';
import { forced } from '../../../../common/remedies/advise.ts';
import { type Stack, Stack_State as State } from '../../../../proto/gen/swarm/stacks.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { findStack, isUnderWay } from '../../../model/specs/stack-content.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Condition, Examination } from '../condition.ts';
import type { Context } from '../context.ts';
import { timestamp } from '../describe.ts';

/** A stack records only the message of a service's failure. */
const CANARY_FAILURE = /^canary failed/;

export function diagnoseStack(
  { tx }: Context,
  name: string,
  services: readonly Examination[],
): Examination {
  const [stack] = tx.find('stack', { name });
  const expected = services.filter(({ serving }) => serving !== undefined);
  return {
    object: stackRef(name, stack),
    status: plural(services.length, 'service'),
    ...(expected.length > 0 && { serving: expected.every(({ serving }) => serving) }),
    findings: [
      (stack && deployFinding(stack)) ?? [],
      ...services.map(({ findings }) => findings),
    ].flat(),
  };
}

/** A stack that the `docker` CLI deployed has no object, and so no ID. */
function stackRef(name: string, stack: Stack | undefined): ObjectRef {
  return { type: 'stack', id: stack?.id ?? name, name };
}

/** A warning, since the findings of its services say whether clients are affected. */
export function deployFinding(stack: Stack): Condition | undefined {
  const { state, failures, meta, spec } = stack;
  const isRollback = state === State.ROLLING_BACK || state === State.ROLLED_BACK;
  if (state !== State.FAILED && !(isRollback && failures.length > 0)) return undefined;
  const object = stackRef(nameOf(spec), stack);
  const [failure] = failures;
  return {
    kind: 'deploy-failed',
    severity: 'warning',
    object,
    since: timestamp(meta?.updatedAt?.getTime()),
    summary: ['the deploy failed', failure?.name, failure?.message].filter(Boolean).join(': '),
    details: isRollback
      ? [`It ${state === State.ROLLED_BACK ? 'was' : 'is being'} rolled back.`]
      : [],
    advice:
      `Fix the cause and deploy again. "swarmctl stack history ${object.name}" lists the revisions. ${failure?.advice ?? ''}`.trim(),
    isMuted: isRollback && failures.every(({ message }) => CANARY_FAILURE.test(message)),
  };
}

/** A stack refuses a second deploy, and the first may be stuck on this very finding. */
export function withForcedDeploys(tx: ReadTx, finding: Finding): Finding {
  const name = finding.remedies?.find(({ deploy }) => deploy)?.deploy?.stack;
  return name && isUnderWay(findStack(tx, name)) ? { ...finding, ...forced(finding) } : finding;
}
