import { mergedByCause } from '../../../common/api/health/by-cause.ts';
import type { Diagnosis, Finding } from '../../../common/api/health/findings.ts';
import type { StackObject } from '../../../common/api/stacks/stack.ts';
import type { Context } from '../../output/context.ts';
import { findingLines, isHealthy } from '../../output/objects/findings.ts';

const WARNINGS_SHOWN = 5;

/** The words after "is" in the last line of a deploy. Prints the findings for which `why` would not say "healthy". */
export async function reportVerdict(
  context: Context,
  { Name, State, Answers }: StackObject,
  shown: readonly Finding[],
): Promise<string> {
  if (State === 'stopped') return State;
  // The site check has just requested the routes, so only their errors need another look.
  const query = {
    object: Name,
    type: 'stack',
    probe: State === 'rolled-back' || Answers !== undefined,
  };
  const diagnosis = await context.api.get<Diagnosis>('/findings', query).catch(() => undefined);
  if (diagnosis && isHealthy(diagnosis)) return 'healthy';
  const problems = diagnosis?.findings.filter(({ severity }) => severity !== 'info') ?? [];
  const isNew = ({ object, summary }: Finding) =>
    !shown.some((one) => one.object.id === object.id && one.summary === summary);
  const news = mergedByCause(problems.filter(isNew));
  for (const finding of news.slice(0, WARNINGS_SHOWN)) {
    const lines = findingLines({ ...finding, severity: 'warning', since: undefined }, 0, {
      named: true,
    });
    context.err.write(`${lines.join('\n')}\n`);
  }
  if (news.length > WARNINGS_SHOWN) context.err.write(`"swarmctl why ${Name}" has more.\n`);
  return problems.length > 0 ? 'deployed with warnings' : 'deployed';
}
