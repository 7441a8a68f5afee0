/** Warns of edits that a command ignores because it uses the deployed spec, where Compose reads the project. */
import type { Caller } from '../../common/api/access/roles.ts';
import type { ServiceSpec } from '../../common/api/docker/service-spec.ts';
import type { StackPlan } from '../../common/api/stacks/stack.ts';
import { escapeLine } from '../../common/base/escape.ts';
import { fieldLines } from '../../common/stacks/plan-changes.ts';
import { type LoadedProject, loadComposeProject } from '../compose/index.ts';
import type { Context } from '../output/context.ts';
import { stackServices } from './api.ts';
import { builtImageNames } from './builds/built-names.ts';
import { serviceName } from './convert/scope.ts';
import { postDeploy } from './deploy/post-deploy.ts';
import type { PreparedStack } from './deploy/prepare.ts';
import { hasProjectFile, type ProjectFlags } from './project.ts';
import { pulledImage } from './pulled-image.ts';
import { type Extent, undeployedFields } from './undeployed-fields.ts';

interface Subject {
  readonly stack: string;
  readonly keys: readonly string[];
  readonly extent: Extent;
}

const LINES_SHOWN = 10;
const ADVICE: Readonly<Record<Extent, string>> = {
  container:
    'Apply them with "swarmctl stack deploy". To migrate before the new version starts, add a pre_start step.',
  files: 'Apply them with "swarmctl stack deploy".',
};

/** Returns whether it warned. Builds nothing. */
export async function warnOfUndeployed(
  context: Context,
  flags: ProjectFlags,
  subject: Subject,
): Promise<boolean> {
  // The commands need no project, so one that cannot be loaded or planned must not stop them.
  const lines = await undeployedLines(context, flags, subject).catch(() => []);
  if (lines.length === 0) return false;
  const text = [
    'WARNING: this command ignores changes that are not deployed:',
    ...lines.slice(0, LINES_SHOWN).map((line) => `  ${escapeLine(line)}`),
    ...(lines.length > LINES_SHOWN ? [`  and ${lines.length - LINES_SHOWN} more`] : []),
    ADVICE[subject.extent],
  ];
  context.err.write(`${text.join('\n')}\n`);
  return true;
}

async function undeployedLines(
  context: Context,
  flags: ProjectFlags,
  { stack, keys, extent }: Subject,
): Promise<string[]> {
  if (keys.length === 0 || !(await hasProjectFile(context, flags))) return [];
  // A refused plan would be a denial in the audit log.
  const { Role } = await context.api.get<Caller>('/whoami');
  if (Role !== 'admin' && Role !== 'deployer') return [];
  const [loaded, services] = await Promise.all([
    loadWithProfiles(context, flags, keys),
    stackServices(context, stack),
  ]);
  const defined = keys.filter((key) => key in loaded.project.services);
  if (defined.length === 0) return [];
  const deployed = new Map(services.map(({ Spec }) => [Spec.Name, Spec]));
  const { Changes } = await dryRun(context, loaded, deployed, defined);
  const hasUnsetVariables = Boolean(loaded.hasUnsetVariables);
  const baseline = { built: builtImageNames(loaded), hasUnsetVariables };
  const lines: string[] = [];
  for (const service of defined) {
    const name = serviceName(stack, service);
    const planned = Changes.find((one) => one.Kind === 'service' && one.Name === name)?.Fields;
    const written = extent === 'container' && loaded.project.services[service]?.image;
    const pulled = written
      ? await pulledImage(context, written, deployed.get(name)).catch(() => [])
      : [];
    const fields = undeployedFields([...pulled, ...(planned ?? [])], extent, baseline);
    for (const { key, text, isMinor } of fieldLines(fields, { stack, service: name }))
      if (!isMinor) lines.push(`${service}: ${key}: ${text}`);
  }
  return lines;
}

/** The loader refuses unknown keys, and the stack may have services that the project has dropped. */
async function loadWithProfiles(
  context: Context,
  flags: ProjectFlags,
  keys: readonly string[],
): Promise<LoadedProject> {
  const loaded = await loadComposeProject(context, flags);
  if (!keys.some((key) => key in loaded.disabledServices)) return loaded;
  const known = { ...loaded.disabledServices, ...loaded.project.services };
  return loadComposeProject(context, flags, { services: keys.filter((key) => key in known) });
}

async function dryRun(
  context: Context,
  loaded: LoadedProject,
  deployed: ReadonlyMap<string, ServiceSpec>,
  service: readonly string[],
): Promise<StackPlan> {
  // Imported here, so that a command outside a project does not load the conversion.
  const { prepareStack } = await import('./deploy/prepare.ts');
  const plan = (draft: PreparedStack) =>
    postDeploy(context.api, loaded.project.name, { ...draft, DryRun: true });
  const options = { service, build: false, resolveImage: 'never', isSilent: true } as const;
  return plan(await prepareStack(context, loaded, deployed, options, plan));
}
