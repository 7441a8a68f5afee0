import { compare, type Difference } from './differences.ts';
import type { Project } from './project.ts';
import type { Transcript } from './transcript.ts';

export interface Accepted {
  /** The first cell of its row in the manual's table. */
  readonly row: string;
  readonly reason: string;
  /** Some kernels or versions of runc do not show it, so it is never stale. */
  readonly dependsOnHost?: true;
  matches(difference: Difference): boolean;
  /** The warning that the plan must have for the service, if this difference can hurt it. */
  warning?(difference: Difference): RegExp | false;
}

export interface Verdict {
  readonly compared: number;
  /** Failed steps, unexplained differences and missing warnings. */
  readonly problems: readonly string[];
  readonly explained: readonly { readonly entry: Accepted; readonly text: string }[];
}

export function judge(
  project: Project,
  compose: Transcript,
  stack: Transcript,
  accepted: readonly Accepted[],
): Verdict {
  const problems = Object.entries({ compose, stack }).flatMap(([platform, { steps }]) =>
    steps
      .filter(({ code }) => code !== 0)
      .map(({ step, output }) => `${project.name}, ${step}: failed on ${platform}\n${output}`),
  );
  const { compared, differences } = compare(project, compose, stack);
  const warnings = stack.steps[0]?.output.match(/^WARNING: .*/gm) ?? [];
  const explained = [];
  for (const difference of differences) {
    const text = describe(difference);
    const entry = accepted.find((one) => one.matches(difference));
    if (entry) explained.push({ entry, text });
    else problems.push(text);
    const wanted = entry?.warning?.(difference);
    const place = new RegExp(`services\\.${difference.key}\\b`);
    if (wanted && !warnings.some((line) => place.test(line) && wanted.test(line)))
      problems.push(`${text}; the plan lacks the warning ${wanted}`);
  }
  return { compared, problems, explained };
}

function describe({ project, key, step, fact, compose, stack }: Difference): string {
  return `${project.name}/${key}, ${step}, ${fact}: Compose "${compose}", stack "${stack}"`;
}
