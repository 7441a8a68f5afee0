import { SwarmError } from '../../../common/errors.ts';
import { canonicalName, isDigest, parseReference } from '../../runtime/image/reference.ts';
import type { ImageName } from '../../runtime/image/store.ts';

/** The name that a user gives to an image. Throws SWM_INVALID_ARGUMENT. */
export function nameFor(repo: string, tag: string | undefined): string {
  const reference = parseReference(tag ? `${repo}:${tag}` : repo);
  if (!reference.digest) return canonicalName(reference);
  throw new SwarmError('SWM_INVALID_ARGUMENT', 'refusing to create a tag with a digest reference');
}

/** Those of an image that `save` writes: without a tag, `reference` is a whole repository. */
export function namesToSave(names: readonly ImageName[], reference: string): string[] {
  if (isId(reference)) return [];
  const parsed = parseReference(reference);
  const isSelected = ({ name }: ImageName) =>
    parsed.tag || parsed.digest
      ? name === canonicalName(parsed)
      : name.startsWith(`${parsed.domain}/${parsed.path}:`);
  return names.filter(isSelected).map(({ name }) => name);
}

/**
 * Those of an image that go with `reference`; none when it is an id. With the last tag of a repository
 * go the digests under which the image was pulled from there.
 */
export function namesToRemove(names: readonly ImageName[], reference: string): ImageName[] {
  if (isId(reference)) return [];
  const wanted = canonicalName(parseReference(reference));
  const meant = names.find(({ name }) => name === wanted);
  if (!meant) return [];
  const related = names.filter(
    (name) => name !== meant && repositoryOf(name) === repositoryOf(meant),
  );
  const isLastTag = isTag(meant) && !related.some(isTag);
  return isLastTag ? [meant, ...related] : [meant];
}

/** An image with more than one tag, or names of several repositories, is not removed by its id. */
export function isAmbiguous(names: readonly ImageName[]): boolean {
  return names.filter(isTag).length > 1 || new Set(names.map(repositoryOf)).size > 1;
}

const isId = (reference: string): boolean =>
  isDigest(reference) || /^[0-9a-f]{64}$/.test(reference);

const isTag = ({ name }: ImageName): boolean => !name.includes('@');

const repositoryOf = ({ name }: ImageName): string => name.replace(/[:@][^/]*$/, '');
