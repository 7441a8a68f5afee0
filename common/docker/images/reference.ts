import { splitOnce } from '../../base/text.ts';

// The grammar of image references: [domain[:port]/]path[:tag][@digest]. The CLI, the manager and the
// engine each validate with these parts, and report errors in their own words.

/** A normalized reference: `domain/path`, with an optional tag and an optional digest. */
export interface Reference {
  readonly domain: string;
  readonly path: string;
  readonly tag: string | undefined;
  readonly digest: string | undefined;
}

type Repository = Pick<Reference, 'domain' | 'path'>;

/** The default domain. */
export const DOCKER_HUB = 'docker.io';
export const OFFICIAL_PREFIX = 'library/';
const DEFAULT_TAG = 'latest';

const COMPONENT = /^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*$/;
const DOMAIN =
  /^(?:[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?)*|\[[0-9a-fA-F:]+\])(?::[0-9]+)?$/;
const TAG = /^\w[\w.-]{0,127}$/;
const DIGEST = /^[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}$/;

/** `host[:port]` of a registry. */
export const isDomain = (text: string): boolean => DOMAIN.test(text);

export const isRepositoryPath = (text: string): boolean =>
  text.split('/').every((part) => COMPONENT.test(part));

/** Whether the tag and the digest, where present, are well-formed. Allows any digest algorithm. */
export function hasValidSuffix({ tag, digest }: Pick<Reference, 'tag' | 'digest'>): boolean {
  return (tag === undefined || TAG.test(tag)) && (digest === undefined || DIGEST.test(digest));
}

/** Whether `text` matches the grammar, before any normalization. */
export function isReference(text: string): boolean {
  const { name, ...suffix } = splitReference(text);
  const [first, rest] = splitOnce(name, '/');
  const isName = isRepositoryPath(name) || (isDomain(first) && isRepositoryPath(rest ?? ''));
  return isName && hasValidSuffix(suffix);
}

/** Splits off the tag and the digest. Validates nothing. */
export function splitReference(text: string): { name: string } & Pick<Reference, 'tag' | 'digest'> {
  const [rest, digest] = splitOnce(text, '@');
  // A colon before the last slash belongs to the registry's port.
  const colon = rest.lastIndexOf(':');
  if (colon <= rest.lastIndexOf('/')) return { name: rest, tag: undefined, digest };
  return { name: rest.slice(0, colon), tag: rest.slice(colon + 1), digest };
}

/** Normalizes a name. Its first component is a domain if it cannot be a Docker Hub user name. */
export function splitDomain(name: string): Repository {
  const [first, rest] = splitOnce(name, '/');
  const hasDomain =
    rest !== undefined &&
    (/[.:]/.test(first) || first === 'localhost' || first.toLowerCase() !== first);
  const domain = hasDomain && first !== 'index.docker.io' ? first : DOCKER_HUB;
  const path = hasDomain ? rest : name;
  const isOfficial = domain === DOCKER_HUB && !path.includes('/');
  return { domain, path: isOfficial ? OFFICIAL_PREFIX + path : path };
}

/** The repository with its registry: `docker.io/library/busybox`. */
export function repositoryOf({ domain, path }: Repository): string {
  return `${domain}/${path}`;
}

/** The digest, else the tag, else `latest`. */
export function versionOf({ tag, digest }: Reference): string {
  return digest ?? tag ?? DEFAULT_TAG;
}

/** `docker.io/library/busybox:latest`, or with `@sha256:…`, which takes precedence over the tag. */
export function canonicalName(reference: Reference): string {
  return withSuffix(repositoryOf(reference), reference);
}

/** The short form that users write: `busybox:latest`. */
export function familiarReference(reference: Reference): string {
  return withSuffix(familiarName(reference), reference);
}

/** The short form without tag and digest: `busybox`, `host:5000/a/b`. */
export function familiarName(repository: Repository): string {
  if (repository.domain !== DOCKER_HUB) return repositoryOf(repository);
  const { path } = repository;
  const short = path.slice(OFFICIAL_PREFIX.length);
  return path.startsWith(OFFICIAL_PREFIX) && !short.includes('/') ? short : path;
}

function withSuffix(name: string, { tag, digest }: Reference): string {
  return digest ? `${name}@${digest}` : `${name}:${tag ?? DEFAULT_TAG}`;
}
