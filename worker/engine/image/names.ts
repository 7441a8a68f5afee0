import { invalid } from '../../../common/base/errors.ts';
import { imageKey } from '../../../common/docker/images/keys.ts';
import { canonicalName } from '../../../common/docker/images/reference.ts';
import { isDigest, isIdAsName, parseReference } from '../../runtime/image/store/reference.ts';
import { type ImageName, repositoryOf } from '../../runtime/image/store/store.ts';

/** Builds an image name from a user's repository and tag. Throws SWM_INVALID_ARGUMENT. */
export function nameFor(repo: string, tag: string | undefined): string {
  const reference = parseReference(tag ? `${repo}:${tag}` : repo);
  if (isIdAsName(reference)) {
    throw invalid('refusing to create an ambiguous tag using digest algorithm as name');
  }
  if (!reference.digest) return canonicalName(reference);
  throw invalid('refusing to create a tag with a digest reference');
}

/**
 * The names of an image that `save` writes. A `reference` without a tag means the whole repository.
 */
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
 * The names to remove along with `reference`; none if it is an ID. Removing a repository's last tag
 * also removes the image's digest references in that repository. `NAME@ID` means all names in it.
 */
export function namesToRemove(
  names: readonly ImageName[],
  reference: string,
  id?: string,
): ImageName[] {
  if (isId(reference)) return [];
  const wanted = canonicalName(parseReference(reference));
  const meant = names.find(({ name }) => name === wanted);
  if (!meant) return names.filter((name) => `${repositoryOf(name)}@${id}` === wanted);
  const related = names.filter(
    (name) => name !== meant && repositoryOf(name) === repositoryOf(meant),
  );
  const isLastTag = isTag(meant) && !related.some(isTag);
  return isLastTag ? [meant, ...related] : [meant];
}

/**
 * The tags that a prune removes from an image that containers use: all but those that they were created
 * from. If that would leave none, the last one stays, as in Docker.
 */
export function spareTags(names: readonly ImageName[], references: readonly string[]): ImageName[] {
  // A task's reference has a tag and a digest.
  const used = new Set(references.map((reference) => imageKey(reference.split('@')[0] as string)));
  const tags = names.filter(isTag);
  const spare = tags.filter(({ name }) => !used.has(name));
  return spare.length < tags.length ? spare : spare.slice(0, -1);
}

/** An image with several tags, or names in several repositories, cannot be removed by ID. */
export function isAmbiguous(names: readonly ImageName[]): boolean {
  return names.filter(isTag).length > 1 || new Set(names.map(repositoryOf)).size > 1;
}

const isId = (reference: string): boolean =>
  isDigest(reference) || /^[0-9a-f]{64}$/.test(reference);

export const isTag = ({ name }: ImageName): boolean => !name.includes('@');
