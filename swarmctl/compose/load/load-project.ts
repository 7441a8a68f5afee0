/** The steps from files to the resolved model. Pure: all input comes through `Host`. */
import { basename } from 'node:path';
import { ComposeError } from '../compose-error.ts';
import type { LoadedProject, ModelPath, Project, Service } from '../project.ts';
import { Assembler, type ParsedFile } from './assemble.ts';
import { checkConsistency } from './consistency.ts';
import { type Discovery, type DiscoveryOptions, discover, splitList } from './discover.ts';
import { interpolate } from './interpolate.ts';
import { normalize } from './normalize.ts';
import { unmountedPolicies } from './schema/volume-policies.ts';
import {
  enabledServices,
  otherServices,
  selectedServices,
  withoutUnusedResources,
} from './select.ts';
import { type Host, Session } from './session.ts';
import {
  child,
  entriesOf,
  itemsOf,
  locationOf,
  nearest,
  plain,
  type Tree,
  textAt,
  without,
} from './tree.ts';

export interface LoadOptions extends DiscoveryOptions {
  /** Overrides `COMPOSE_PROJECT_NAME`, the files' `name` and the directory's name. */
  readonly name?: string;
  /** Overrides `name`. The managers validate it: Docker's stack names may have capitals. */
  readonly stackName?: string;
  /** Overrides `COMPOSE_PROFILES`. */
  readonly profiles?: readonly string[];
  /** Keeps only these services and their dependencies. */
  readonly services?: readonly string[];
  /** Also keeps the resources that no service uses. */
  readonly allResources?: boolean;
  /** Keeps variables as written, so references between objects cannot be checked. */
  readonly skipInterpolation?: boolean;
}

/** Throws `ComposeError` for the first problem. */
export function loadProject(options: LoadOptions, host: Host): LoadedProject {
  const session = new Session(host, options.skipInterpolation);
  const discovery = discover(options, session);
  const { files, directory, environment } = discovery;
  const parsed = files.map((path) => ({ path, documents: session.readYaml(path) }));
  const name = options.stackName || projectName(options, parsed, discovery, session);
  environment.set('COMPOSE_PROJECT_NAME', name);

  const assembler = new Assembler(session);
  const tree = assembler.assemble(parsed, session.scope(directory, environment));
  if (!tree) throw new ComposeError(session.nameOf(files[0] as string), 'the file is empty');
  const locate = (path: ModelPath) => locationOf(nearest(tree, path).at);
  const whole: Project = { name, services: {}, ...(plain(tree) as Partial<Project>) };
  normalize(whole);

  const named = options.services ?? [];
  const profiles = options.profiles?.length
    ? options.profiles
    : splitList(environment.get('COMPOSE_PROFILES'));
  const enabled = enabledServices(whole.services, profiles, named);
  if (!options.skipInterpolation) {
    checkConsistency(
      { ...whole, services: enabled },
      otherServices(whole.services, enabled),
      locate,
    );
    for (const path of unmountedPolicies(whole))
      session.warn(
        nearest(tree, path).at,
        `${path.join('.')}: ignored: no service mounts the volume`,
      );
  }
  const project = { ...whole, services: selectedServices(enabled, named) };
  for (const [key, service] of Object.entries(project.services)) {
    applyEnvFiles(service, nearest(tree, ['services', key]), environment, session);
  }

  return {
    project:
      options.allResources || options.skipInterpolation ? project : withoutUnusedResources(project),
    warnings: session.warnings,
    hasUnsetVariables: session.hasUnsetVariables,
    locate,
    environment: Object.fromEntries(environment),
    directory,
    files,
    disabledServices: otherServices(whole.services, project.services),
    buildSecretFiles: Object.values(whole.services)
      .flatMap(({ build }) => build?.secrets ?? [])
      .flatMap(({ source }) => whole.secrets?.[source]?.file ?? []),
    resourceVariable: (kind, key) => {
      const variable = child(child(child(tree, kind), key), 'environment');
      if (!variable) return undefined;
      return (assembler.environments.get(variable.at.file) ?? environment).get(`${variable.value}`);
    },
  };
}

/** Interpolates nothing but the name. Undefined if neither a file nor a variable gives one. */
export function loadProjectName(options: LoadOptions, host: Host): string | undefined {
  const session = new Session(host);
  const discovery = discover({ ...options, isOptional: true }, session);
  const { files, environment } = discovery;
  if (files.length === 0 && !environment.get('COMPOSE_PROJECT_NAME')) return undefined;
  const parsed = files.map((path) => ({ path, documents: session.readYaml(path) }));
  return projectName(options, parsed, discovery, session);
}

/** The names of the external volumes; none outside a project. The files' own services are not read. */
export function loadExternalVolumes(options: LoadOptions, host: Host): string[] {
  const session = new Session(host);
  const { files, directory, environment } = discover({ ...options, isOptional: true }, session);
  const name = options.stackName ?? '';
  environment.set('COMPOSE_PROJECT_NAME', name);
  const parsed = files.map((path) => ({
    path,
    documents: session.readYaml(path).map((document) => {
      const others = [...entriesOf(document).keys()].filter(
        (key) => !['volumes', 'include'].includes(key),
      );
      return without(document, ...others);
    }),
  }));
  const tree = new Assembler(session).assemble(parsed, session.scope(directory, environment));
  const project: Project = { name, ...(tree && (plain(tree) as Partial<Project>)), services: {} };
  normalize(project);
  return Object.values(project.volumes ?? {}).flatMap((one) => (one.external && one.name) || []);
}

function projectName(
  options: LoadOptions,
  files: readonly ParsedFile[],
  { directory, environment }: Discovery,
  session: Session,
): string {
  const rule = 'use lowercase letters, digits, "-" and "_", and start with a letter or digit';
  const given = options.name || environment.get('COMPOSE_PROJECT_NAME');
  if (given) {
    if (sanitized(given) === given) return given;
    throw new ComposeError(undefined, `invalid project name "${given}": ${rule}`);
  }
  const naming = files.flatMap(({ documents }) => documents).findLast((d) => textAt(d, 'name'));
  const written = child(naming, 'name');
  const substitution = session.substitution((variable) => environment.get(variable));
  const text = written ? interpolate(`${written.value}`, written.at, substitution) : '';
  const name = sanitized(text) || sanitized(basename(directory));
  if (text && name !== text) session.warn(written?.at, `the project is named "${name}": ${rule}`);
  if (name) return name;
  throw new ComposeError(undefined, `${directory} gives no project name; set "name" in the file`);
}

function sanitized(name: string): string {
  return name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
}

/** `environment` overrides `env_file`, and `labels` overrides `label_file`. */
function applyEnvFiles(
  service: Service & { env_file?: unknown },
  tree: Tree,
  environment: ReadonlyMap<string, string>,
  session: Session,
): void {
  const envFiles = itemsOf(child(tree, 'env_file')).flatMap((file) => {
    const path = textAt(file, 'path') as string;
    const isSkipped = !child(file, 'required')?.value && !session.host.isFile(path);
    return isSkipped ? [] : [{ path, from: file.at, isRaw: textAt(file, 'format') === 'raw' }];
  });
  delete service.env_file;
  if (envFiles.length > 0) {
    const own = new Map(Object.entries(service.environment ?? {}));
    const lookup = (name: string) => environment.get(name) ?? own.get(name) ?? undefined;
    service.environment = Object.fromEntries([...session.readEnvFiles(envFiles, lookup), ...own]);
  }
  const labelFiles = itemsOf(child(tree, 'label_file'));
  if (labelFiles.length > 0) {
    const files = labelFiles.map(({ value, at }) => ({ path: `${value}`, from: at }));
    const labels = session.readEnvFiles(files, () => undefined);
    service.labels = { ...Object.fromEntries(labels), ...service.labels };
  }
}
