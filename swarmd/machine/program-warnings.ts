import { execFile } from 'node:child_process';
import { ToolVersion } from '../../common/formats/tool-version.ts';
import {
  isTooOld,
  type ProgramName,
  packagedPrograms,
  requirementOf,
} from '../../common/system/required-programs.ts';
import { Binary } from '../../worker/index.ts';

const VERSION_TIMEOUT_MS = 5_000;

/** Warns of installed programs that are too old. Runs a program again only after its file has changed. */
export class ProgramWarnings {
  readonly #versions = new Map<ProgramName, { identity: string; output: Promise<string> }>();

  /** `running` has the versions that the caller knows already. */
  async list(running: Partial<Record<ProgramName, string>> = {}): Promise<string[]> {
    const warnings = packagedPrograms().map(async ({ name, package: source, versionFlag }) => {
      const version = running[name] ?? (await this.#versionOf(name, versionFlag));
      if (!isTooOld(name, version)) return [];
      return `${requirementOf(name)}, and this node has ${new ToolVersion(version)}: upgrade the package ${source}`;
    });
    return (await Promise.all(warnings)).flat();
  }

  async #versionOf(name: ProgramName, flag = '--version'): Promise<string> {
    const identity = await new Binary(name).identity();
    if (!identity) return '';
    const known = this.#versions.get(name);
    if (known?.identity === identity) return known.output;
    const options = { timeout: VERSION_TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
    const output = new Promise<string>((resolve) => {
      execFile(name, [flag], options, (_error, stdout) => resolve(stdout));
    }).catch(() => '');
    this.#versions.set(name, { identity, output });
    return output;
  }
}
