import {
  isTooOld,
  type ProgramName,
  packagedPrograms,
} from '../../../../common/system/required-programs.ts';
import type { Machine } from '../remote/machine.ts';

export interface ProgramFacts {
  /** The one that swarmd would find. */
  readonly installed?: { readonly path: string; readonly version: string } | undefined;
  /** What apt would install. Read only for a missing or old program, and unknown without package lists. */
  readonly candidate?: string | undefined;
}

export type Programs = Partial<Record<ProgramName, ProgramFacts>>;

/** Takes pairs of a name and its version flag, and searches the PATH that systemd gives a service. */
const INSTALLED = `
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
while [ $# -gt 0 ]; do
  path=$(command -v "$1") && echo "$1 $path $(timeout 10 "$path" "$2" </dev/null 2>/dev/null | head -n 1)"
  shift 2
done
exit 0
`;

/** The options keep apt from writing its cache. */
const CANDIDATES = `
LC_ALL=C apt-cache -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= policy "$@" 2>/dev/null
exit 0
`;

export async function gatherPrograms(machine: Pick<Machine, 'run'>): Promise<Programs> {
  const programs = packagedPrograms();
  const args = programs.flatMap(({ name, versionFlag = '--version' }) => [name, versionFlag]);
  const lines = (await machine.run(INSTALLED, { args })).split('\n').map((line) => line.split(' '));
  const found = programs.map((program) => {
    const [, path, ...words] = lines.find(([name]) => name === program.name) ?? [];
    return { ...program, installed: path ? { path, version: words.join(' ') } : undefined };
  });
  const wanted = found
    .filter(({ name, installed }) => !installed || isTooOld(name, installed.version))
    .map((program) => program.package);
  const policy = wanted.length > 0 ? await machine.run(CANDIDATES, { args: wanted }) : '';
  // An epoch, as in 1:1.4.6-2, is no part of the upstream version.
  const entries = policy.matchAll(/^(\S+):\n.*\n +Candidate: (?:\d+:)?(\d\S*)/gm);
  const candidates = new Map([...entries].map(([, name, version]) => [name, version]));
  return Object.fromEntries(
    found.map((one) => [
      one.name,
      { installed: one.installed, candidate: candidates.get(one.package) },
    ]),
  );
}
