import { shellWord, truncatedList } from '../../../../common/base/text.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { renderTable } from '../../../output/table.ts';
import { nodeName } from '../plan/membership.ts';
import { type Action, actionOf, type Member, versionOf } from './plan.ts';
import type { Halt } from './rollout.ts';

const STEPS: Record<Action, string> = {
  upgrade: `upgrade to ${VERSION}`,
  resume: `start ${VERSION}, which is installed`,
  skip: 'skip',
  none: 'none',
};

export function upgradeTable(members: readonly Member[]): string {
  const rows = members.map((member) => {
    const { node, facts } = member;
    const role = node.ManagerStatus?.Leader ? 'leader' : (node.Spec.Role ?? '');
    return [nodeName(node), facts?.name ?? '', role, versionOf(node), STEPS[actionOf(member)]];
  });
  return `\n${renderTable(['NODE', 'MACHINE', 'ROLE', 'VERSION', 'STEPS'], rows)}\n`;
}

export function namesOf(members: readonly Member[]): string {
  return truncatedList(
    members.map(({ node }) => nodeName(node)),
    20,
  );
}

/** The cause, the way forward and the way back. */
export function haltText({ reason, failed, untouched }: Halt, journal: string): string {
  const lines = [`\nThe upgrade stopped${failed ? ` at ${namesOf([failed])}` : ''}: ${reason}`];
  if (journal.trim()) lines.push('\nIts journal ends with:', journal.trim().replace(/^/gm, '  '));
  lines.push('');
  if (untouched.length > 0)
    lines.push(`Not upgraded: ${namesOf(untouched)}. The releases work together meanwhile.`);
  lines.push('To continue, fix the cause and run this command again.');
  if (failed && versionOf(failed.node) !== VERSION) {
    const file = `./swarm-ts_${versionOf(failed.node)}_${failed.facts?.architecture}.deb`;
    lines.push(
      `To go back, see "Downgrade" in docs/guides/upgrade.md, copy the old package to ${namesOf([failed])}, and run there:`,
      `  apt-get install --allow-downgrades ${shellWord(file)}`,
    );
  }
  return lines.join('\n');
}
