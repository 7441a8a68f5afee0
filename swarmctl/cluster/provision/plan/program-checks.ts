import { ToolVersion } from '../../../../common/formats/tool-version.ts';
import {
  isTooOld,
  packagedPrograms,
  requirementOf,
} from '../../../../common/system/required-programs.ts';
import type { Facts } from '../facts/facts.ts';
import { isMember } from './membership.ts';
import { error, type Problem, warning } from './problem.ts';

/** Outside programs that are too old, and that installing the package would leave so. */
export function* programProblems(facts: Facts): Iterable<Problem> {
  for (const { name, package: source, isOptional } of packagedPrograms()) {
    const { installed, candidate = '' } = facts.programs?.[name] ?? {};
    if (installed && !isTooOld(name, installed.version)) continue;
    const report = (found: string, remedy: string) =>
      (isOptional || isMember(facts) ? warning : error)(
        facts.name,
        `${requirementOf(name)}, but ${found}`,
        remedy,
      );
    const has = installed && `${installed.path} is ${new ToolVersion(installed.version)}`;
    if (has && installed.path.startsWith('/usr/local/')) {
      yield report(has, `Upgrade or remove it: it takes precedence over the package ${source}.`);
    } else if (isTooOld(name, candidate)) {
      yield report(
        has
          ? `${has}, and apt has nothing newer than ${new ToolVersion(candidate)}`
          : `apt offers only ${new ToolVersion(candidate)}`,
        "Enable the distribution's updates in apt's sources, and run `apt-get update`.",
      );
    } else if (has && facts.package) {
      yield report(has, `Run \`apt-get install ${source}\`.`);
    }
  }
}
