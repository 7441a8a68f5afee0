import { canonicalName, splitDomain, splitReference } from './reference.ts';

const ID = /^(?:sha256:)?([0-9a-f]{12,64})(?::latest)?$/;
const SHORT_ID = 12;

/**
 * What a reference or an image ID selects, spelled one way so that a spec's image can be matched with a
 * node's: the digest if there is one, else the short ID or the full name with its tag.
 */
export function imageKey(reference: string): string {
  const id = ID.exec(reference)?.[1];
  if (id) return id.slice(0, SHORT_ID);
  const { name, tag, digest } = splitReference(reference);
  return digest ?? canonicalName({ ...splitDomain(name), tag, digest });
}
