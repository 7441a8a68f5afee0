import { type Command, Option } from 'commander';
import {
  addComposeOptions,
  type ComposeOptions,
  type LoadedProject,
  loadComposeProject,
} from '../../compose/index.ts';
import { type Context, print } from '../../output/context.ts';

/** Options that print a list instead of the model. */
const LISTS = {
  services: {
    description: 'print the service names',
    lines: ({ project }) => Object.keys(project.services),
  },
  networks: {
    description: 'print the network names',
    lines: ({ project }) => Object.keys(project.networks ?? {}),
  },
  volumes: {
    description: 'print the volume names',
    lines: ({ project }) => Object.keys(project.volumes ?? {}),
  },
  images: {
    description: 'print the images that services name',
    lines: ({ project }) => Object.values(project.services).flatMap(({ image }) => image ?? []),
  },
  profiles: {
    description: 'print the profile names',
    lines: ({ project, disabledServices }) =>
      Object.values({ ...project.services, ...disabledServices }).flatMap((s) => s.profiles ?? []),
  },
  environment: {
    description: 'print the variables that interpolation can use',
    lines: ({ environment }) => Object.entries(environment).map((pair) => pair.join('=')),
  },
} satisfies Record<string, { description: string; lines(loaded: LoadedProject): string[] }>;

type List = keyof typeof LISTS;
const LIST_NAMES = Object.keys(LISTS) as List[];

interface Flags extends ComposeOptions, Partial<Record<List, boolean>> {
  readonly format: 'yaml' | 'json';
  readonly quiet?: boolean;
  readonly allResources?: boolean;
  readonly skipInterpolation?: boolean;
}

export function register(stack: Command, context: Context): void {
  const command = stack
    .command('config')
    .description('Validate Compose files and print the resolved project')
    .argument('[service...]', 'print only these services and their dependencies');
  addComposeOptions(command)
    .addOption(
      new Option('--format <format>', 'output format').choices(['yaml', 'json']).default('yaml'),
    )
    .option('--all-resources', 'keep networks, volumes, secrets and configs that no service uses')
    .option(
      '--skip-interpolation',
      'merge the files, but leave variables in text values as written',
    )
    .option('-q, --quiet', 'only validate')
    .action((services: string[], flags: Flags) => config(context, services, flags));
  for (const name of LIST_NAMES) {
    const others = LIST_NAMES.filter((other) => other !== name);
    command.addOption(new Option(`--${name}`, LISTS[name].description).conflicts(others));
  }
}

async function config(context: Context, services: string[], flags: Flags): Promise<void> {
  const { allResources, format, skipInterpolation } = flags;
  const loaded = await loadComposeProject(context, flags, {
    services,
    allResources,
    skipInterpolation,
  });
  const { extensionWarnings } = await import('../../stack/convert/check-keys.ts');
  for (const warning of [...loaded.warnings, ...extensionWarnings(loaded)])
    context.err.write(`WARNING: ${warning}\n`);
  if (flags.quiet) return;
  const list = LIST_NAMES.find((name) => flags[name]);
  if (list) {
    for (const line of [...new Set(LISTS[list].lines(loaded))].sort()) print(context, line);
    return;
  }
  const { renderProject } = await import('../../compose/load/render.ts');
  context.out.write(renderProject(loaded.project, format, !skipInterpolation));
}
