/** Turns the documents of a project, and those that they include, into one tree. */
import { dirname, join } from 'node:path';
import { COMPOSE_LIMITS } from '../../../common/limits/compose.ts';
import { VERSION_IGNORED } from '../compose-error.ts';
import { overLimit } from './budget.ts';
import { complete, decode } from './decode.ts';
import { applyExtends } from './extends.ts';
import { interpolateTree } from './interpolate.ts';
import { merge, withoutTagged } from './merge.ts';
import { entrySchema, type Scope } from './schema/schema.ts';
import { PROJECT } from './schema/spec.ts';
import type { Session } from './session.ts';
import {
  child,
  entriesOf,
  errorAt,
  fingerprint,
  itemsOf,
  type SourceFile,
  type Tree,
  textAt,
  withEntries,
  without,
} from './tree.ts';
import { Variables } from './variables.ts';

export interface ParsedFile {
  readonly path: string;
  readonly documents: readonly Tree[];
}

const SECTIONS = ['services', 'networks', 'volumes', 'secrets', 'configs', 'models'];

export class Assembler {
  /** The variables that each file was interpolated with. */
  readonly environments = new Map<SourceFile, Scope['environment']>();
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Undefined if all files are empty. `outer` has the paths of the including files. */
  assemble(
    files: readonly ParsedFile[],
    scope: Scope,
    outer: readonly string[] = [],
  ): Tree | undefined {
    const substitution = this.#session.substitution((name) => scope.environment.get(name));
    let project: Tree | undefined;
    for (const { path, documents } of files) {
      for (const document of documents) {
        this.environments.set(document.at.file, scope.environment);
        const written = interpolateTree(document, substitution);
        let own = decode(PROJECT, written, scope, []);
        const version = child(written, 'version');
        if (version) this.#session.warn(version.at, `version: ${VERSION_IGNORED}`);
        for (const entry of this.#includesOf(own, scope)) {
          const included = this.#include(entry, scope, [...outer, path]);
          if (included) own = importResources(own, included, written);
        }
        own = applyExtends(
          without(own, 'include', 'version', 'name'),
          written,
          scope,
          this.#session,
        );
        project = project ? merge(PROJECT, withoutTagged(project, written), own) : own;
      }
    }
    return project && complete(PROJECT, project, scope, []);
  }

  #includesOf(project: Tree, scope: Scope): readonly Tree[] {
    const section = child(project, 'include');
    if (!section?.value) return [];
    return itemsOf(complete(PROJECT.fields.include, section, scope, ['include']));
  }

  #include(entry: Tree, scope: Scope, chain: readonly string[]): Tree | undefined {
    const session = this.#session;
    const filesAt = (key: string) =>
      itemsOf(child(entry, key)).map(({ value, at }) => ({ path: `${value}`, from: at }));
    const files = filesAt('path').map(({ path, from }) => {
      if (chain.includes(path)) {
        const names = [...chain.slice(chain.indexOf(path)), path].map((one) => session.nameOf(one));
        throw errorAt(from, `cycle in include: ${names.join(' -> ')}`);
      }
      if (chain.length > COMPOSE_LIMITS.references.max) {
        throw overLimit(COMPOSE_LIMITS.references, chain.length, from);
      }
      return { path, documents: session.readYaml(path, from) };
    });
    if (!files[0]) return undefined;
    const directory = textAt(entry, 'project_directory') ?? dirname(files[0].path);
    const envFiles = filesAt('env_file');
    const dotEnv = join(directory, '.env');
    if (envFiles.length === 0 && session.host.isFile(dotEnv)) {
      envFiles.push({ path: dotEnv, from: entry.at });
    }
    const defaults = session.readEnvFiles(envFiles, (name) => scope.environment.get(name));
    const environment = new Variables([...defaults, ...scope.environment]);
    return this.assemble(files, session.scope(directory, environment), chain);
  }
}

/** What the including document `written` says about an included resource overrides it. */
function importResources(project: Tree, included: Tree, written: Tree): Tree {
  const sections = SECTIONS.flatMap((key) => {
    const imported = child(included, key);
    if (!imported) return [];
    const own = entriesOf(child(project, key));
    const schema = entrySchema(entrySchema(PROJECT, key), '');
    const entries = new Map(own);
    for (const [name, resource] of entriesOf(imported)) {
      const [override, tags] = [own.get(name), child(child(written, key), name)];
      if (tags?.tag || (override && fingerprint(override) === fingerprint(resource))) continue;
      entries.set(
        name,
        override ? merge(schema, withoutTagged(resource, tags), override) : resource,
      );
    }
    return [[key, { at: (child(project, key) ?? imported).at, value: entries }] as const];
  });
  return withEntries(project, sections);
}
