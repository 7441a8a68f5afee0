import { plural, truncatedList } from '../../../common/base/text.ts';
import { VERSION } from '../../../common/base/version.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import { renderTable } from '../../output/table.ts';
import { installedVersion } from './plan/machine-checks.ts';
import type { NodePlan, Plan, Step } from './plan/plan.ts';
import { isError, type Problem } from './plan/problem.ts';

/** Prints each problem once with all its machines, errors last. Throws CliError if there is an error. */
export function reportProblems({ err }: Context, problems: readonly Problem[]): void {
  const groups = new Map<string, Problem & { machines: Set<string> }>();
  for (const problem of problems) {
    const key = `${problem.severity} ${problem.text}`;
    const machines = groups.get(key)?.machines ?? new Set<string>();
    groups.set(key, { ...problem, machines: machines.add(problem.machine) });
  }
  const sorted = [...groups.values()].sort((a, b) => Number(isError(a)) - Number(isError(b)));
  for (const { severity, machines, text, remedy } of sorted) {
    const parts = [severity.toUpperCase(), truncatedList([...machines], 20), text];
    const title = parts.filter(Boolean).join(': ').replaceAll('\n', '\n  ');
    // One sentence per line, because wrapping would split the commands in a remedy.
    const sentences = remedy.split(/(?<=\.) /).filter(Boolean);
    err.write(`\n${[title, ...sentences].join('\n  ')}\n`);
  }
  const errors = sorted.filter(isError).length;
  if (errors > 0) throw new CliError(`\nFound ${plural(errors, 'problem')}. Nothing was changed.`);
}

export function planTable(
  { nodes }: Plan,
  addresses: ReadonlyMap<string, string>,
  { showsSteps = true } = {},
): string {
  const rows = nodes.map((node) => {
    const { name, hostname, os, architecture } = node.facts;
    const last = showsSteps ? stepsText(node) : `${os.name}, ${architecture}`;
    return [name, hostname, addresses.get(name) ?? '', node.role, last];
  });
  const header = ['MACHINE', 'HOSTNAME', 'ADDRESS', 'ROLE', showsSteps ? 'STEPS' : 'SYSTEM'];
  return `\n${renderTable(header, rows)}\n`;
}

function stepsText({ facts, steps }: NodePlan): string {
  const version = installedVersion(facts) ?? VERSION;
  const texts: Record<Step, string> = {
    install: version === VERSION ? `install ${VERSION}` : `upgrade ${version} to ${VERSION}`,
    start: 'start swarmd',
    grant: `add ${facts.user} to group swarm`,
    init: 'create the cluster',
    join: 'join',
  };
  return steps.map((step) => texts[step]).join(', ') || 'none';
}
