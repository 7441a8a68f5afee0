/** Resolves `extends`, within a file and across files. */
import { dirname } from 'node:path';
import { COMPOSE_LIMITS } from '../../../common/limits/compose.ts';
import { overLimit } from './budget.ts';
import { decode } from './decode.ts';
import { interpolateTree } from './interpolate.ts';
import { merge, withoutTagged } from './merge.ts';
import type { Scope } from './schema/schema.ts';
import { SERVICE } from './schema/spec.ts';
import type { Session } from './session.ts';
import {
  child,
  type Entries,
  entriesOf,
  errorAt,
  type Position,
  suggestion,
  type Tree,
  textAt,
  withEntries,
  without,
} from './tree.ts';

/** The services of one file. */
interface Source {
  readonly fileName: string;
  /** Undecoded, with their tags; one for each document. */
  readonly written: readonly Entries[];
  readonly names: () => Iterable<string>;
  readonly decoded: (name: string) => Tree | undefined;
  readonly resolved: Map<string, Tree>;
}

interface Link {
  readonly source: Source;
  readonly name: string;
}

/** `project` is the decoded form of the document `written`, with what it includes. */
export function applyExtends(project: Tree, written: Tree, scope: Scope, session: Session): Tree {
  const section = child(project, 'services');
  const services = entriesOf(section);
  if (!section || services.size === 0) return project;
  const resolver = new Resolver(scope, session);
  const source: Source = {
    fileName: written.at.file.name,
    written: [entriesOf(child(written, 'services'))],
    names: () => services.keys(),
    decoded: (name) => services.get(name),
    resolved: new Map(),
  };
  const resolved = [...services].map(
    ([name, service]) => [name, resolver.resolve(service, { source, name }, [])] as const,
  );
  return withEntries(project, [['services', withEntries(section, resolved)]]);
}

class Resolver {
  readonly #scope: Scope;
  readonly #session: Session;
  readonly #files = new Map<string, Source>();

  constructor(scope: Scope, session: Session) {
    this.#scope = scope;
    this.#session = session;
  }

  resolve(service: Tree, link: Link, outer: readonly Link[]): Tree {
    const reference = child(service, 'extends');
    if (!reference) return service;
    const known = link.source.resolved.get(link.name);
    if (known) return known;
    const chain = [...outer, link];
    const next = this.#follow(reference, chain);
    const found = next.source.decoded(next.name);
    if (!found) {
      const problem = `${next.source.fileName} has no service "${next.name}" to extend`;
      throw errorAt(reference.at, problem + suggestion(next.name, next.source.names()));
    }
    let base = this.resolve(found, next, chain);
    this.#scope.budget.spendTree(base, reference.at);
    for (const written of link.source.written) base = withoutTagged(base, written.get(link.name));
    const merged = { ...merge(SERVICE, base, without(service, 'extends')), at: service.at };
    link.source.resolved.set(link.name, merged);
    return merged;
  }

  #follow(reference: Tree, chain: readonly Link[]): Link {
    const [name, file] = [textAt(reference, 'service'), textAt(reference, 'file')];
    if (name === undefined) throw errorAt(reference.at, 'extends needs the key "service"');
    const source = file ? this.#open(file, reference.at) : (chain.at(-1) as Link).source;
    const start = chain.findIndex((link) => link.source === source && link.name === name);
    if (start >= 0) {
      const names = [...chain.slice(start).map((link) => link.name), name];
      throw errorAt(reference.at, `cycle in extends: ${names.join(' -> ')}`);
    }
    if (chain.length > COMPOSE_LIMITS.references.max) {
      throw overLimit(COMPOSE_LIMITS.references, chain.length, reference.at);
    }
    return { source, name };
  }

  /** Only the services that are extended need to be valid. */
  #open(path: string, from: Position): Source {
    const known = this.#files.get(path);
    if (known) return known;
    const scope = { ...this.#scope, directory: dirname(path) };
    const substitution = this.#session.substitution((name) => scope.environment.get(name));
    const written = this.#session
      .readYaml(path, from)
      .map((document) => entriesOf(child(interpolateTree(document, substitution), 'services')));
    const decoded = (name: string) => {
      let merged: Tree | undefined;
      for (const raw of written.flatMap((services) => services.get(name) ?? [])) {
        const service = decode(SERVICE, raw, scope, ['services', name]);
        merged = merged ? merge(SERVICE, withoutTagged(merged, raw), service) : service;
      }
      return merged;
    };
    const names = () => written.flatMap((services) => [...services.keys()]);
    const fileName = this.#session.nameOf(path);
    const source = { fileName, written, names, decoded, resolved: new Map() };
    this.#files.set(path, source);
    return source;
  }
}
