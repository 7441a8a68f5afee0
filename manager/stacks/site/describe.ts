import { truncatedList } from '../../../common/base/text.ts';
import { wording } from '../../../common/remedies/advise.ts';
import type { SiteAnswer, Stack, StackRevision } from '../../../proto/gen/swarm/stacks.ts';
import { failingDependencies } from '../../model/dependencies.ts';
import { logsCommand } from '../../model/routes/request-failures.ts';
import { remedySubject } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf } from '../../model/specs/stack-content.ts';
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

export function siteAdvice({ service: routed }: Regression): string {
  const service = remedySubject(routed);
  return [
    `See ${logsCommand(routed)}.`,
    `If the site needs longer to start, ${wording({ action: 'raise', setting: 'response-timeout', service })}.`,
    `If that answer is intended, or a migration is yet to run, ${wording({ action: 'skip-response-check', service })}.`,
  ].join(' ');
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
