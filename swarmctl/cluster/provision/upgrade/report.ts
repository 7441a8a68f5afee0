import { shellWord, truncatedList } from '../../../../common/base/text.ts';
import { FEATURE_LEVEL, VERSION } from '../../../../common/base/version.ts';
import { renderTable } from '../../../output/table.ts';
import { nodeName } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { type Action, actionOf, isPending, type Member, versionOf } from './plan.ts';
import type { Halt } from './rollout.ts';

const STEPS: Record<Action, string> = {
  upgrade: `upgrade to ${VERSION}`,
  resume: `start ${VERSION}, which is installed`,
  skip: 'skip',
  none: 'none',
};

/** Ordinary work, such as a volume or a certificate, raises the required feature level up to this one. */
const ORDINARY_LEVEL = 4;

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

/** Until when the managers can return to their release in place. Undefined if none of them changes its level. */
export function downgradeNotice(
  members: readonly Member[],
  takesBackup: boolean,
): string | undefined {
  const levelOf = ({ node }: Member) => node.Description.Engine.FeatureLevel ?? 0;
  const [oldest] = members
    .filter((member) => isPending(member) && isManager(member.node))
    .sort((a, b) => levelOf(a) - levelOf(b));
  if (!oldest || levelOf(oldest) >= FEATURE_LEVEL) return undefined;
  const version = versionOf(oldest.node);
  const end =
    levelOf(oldest) < ORDINARY_LEVEL
      ? 'only until the last manager is upgraded'
      : `until the cluster uses a feature that ${version} lacks`;
  const backup = takesBackup ? 'the backup' : 'a backup, which this run does not take';
  return `You can downgrade to ${version} in place ${end}.\nAfter that, going back requires ${backup}, and loses later changes: see "Downgrade" in docs/guides/upgrade.md.`;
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
