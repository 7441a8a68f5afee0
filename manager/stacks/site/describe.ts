import type { Advice } from '../../../common/api/health/remedies.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { advise, alternatives, NO_ADVICE, wording } from '../../../common/remedies/advise.ts';
import { command } from '../../../common/remedies/commands.ts';
import type { Remedy } from '../../../common/remedies/remedy.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { SiteAnswer, Stack, StackRevision } from '../../../proto/gen/swarm/stacks.ts';
import { isWithdrawnStep } from '../../admission/stack/pre-start.ts';
import { failingDependencies } from '../../model/dependencies.ts';
import { logsCommand } from '../../model/routes/request-failures.ts';
import { completedSlots } from '../../model/services/completed.ts';
import { isJob } from '../../model/specs/modes.ts';
import { operation, remedySubject } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { isSuccessful, serviceKey } from '../revisions.ts';
import type { Regression } from './baseline.ts';

const NAMES_SHOWN = 5;

export function answerText({ route, text, isOfClients }: SiteAnswer): string {
  if (isOfClients) return `nearly all requests to route ${route} get ${text}`;
  return `route ${route} ${Number(text) ? 'answers' : 'has'} ${text}`;
}

export function regressionText({ answer, expected }: Regression): string {
  return answerText(answer) + (answer.isOfClients ? '' : ` instead of ${expected.text}`);
}

export function regressionsText(regressions: readonly Regression[]): string {
  return truncatedList(regressions.map(regressionText), NAMES_SHOWN);
}

/** Why the site has failed the stack's revision. */
export function failureText(tx: ReadTx, stack: Stack, regressions: readonly Regression[]): string {
  const keys = changedKeys(tx, stack);
  const last = stack.revisions.findLast(wasChecked);
  const since = last ? `since revision ${last.number}` : 'since it worked';
  return [
    regressionsText(regressions),
    keys.length > 0
      ? `changed ${since}: ${truncatedList(keys, NAMES_SHOWN)}`
      : `no deploy has changed a service ${since}`,
    ...(regressions[0] ? failingDependencies(tx, regressions[0].service) : []),
  ].join('; ');
}

export function siteAdvice(tx: ReadTx, stack: Stack, { service: routed }: Regression): string {
  const service = remedySubject(routed);
  return [
    `See ${logsCommand(routed)}.`,
    `If the site needs longer to start, ${wording({ action: 'raise', setting: 'response-timeout', service })}.`,
    changedKeys(tx, stack).length === 0 && migrationAdvice(tx, routed).advice,
    `If that answer is intended, ${wording({ action: 'skip-response-check', service })}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

/** No deploy repeats work that has completed, although a restore may have undone it. */
export function migrationAdvice(tx: ReadTx, routed: Service): Advice {
  const stack = stackOf('service', routed);
  const reruns = (stack ? tx.find('service', { stack }) : []).flatMap((one): Remedy[] => {
    if (one.cronStatus || one.oneOff || one.stopped || isWithdrawnStep(tx, one)) return [];
    if (isJob(one)) return [command('run-job', nameOf(one.spec))];
    return completedSlots(one, tx.find('task', { serviceId: one.id })) > 0
      ? [operation('restart', one)]
      : [];
  });
  if (reruns.length === 0) return NO_ADVICE;
  return advise`If restored data lacks a migration, ${alternatives(reruns.slice(0, NAMES_SHOWN))}.`;
}

/** The services that deploys have changed since the last successful revision. */
export function changedKeys(tx: ReadTx, { revisions, spec }: Stack): string[] {
  const changes = revisions
    .slice(revisions.findLastIndex(wasChecked) + 1)
    .flatMap((revision) => contentOf(tx, revision).changes);
  const names = changes.flatMap(({ kind, name }) => (kind === 'service' ? name : []));
  return [...new Set(names)].map((name) => serviceKey(nameOf(spec), name));
}

function wasChecked(revision: StackRevision): boolean {
  return isSuccessful(revision) && !revision.isOnDemand;
}
