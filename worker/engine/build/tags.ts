import { familiarReference } from '../../../common/docker/image-reference.ts';
import { SwarmError } from '../../../common/errors.ts';
import { parseReference } from '../../runtime/image/reference.ts';

/** The familiar name for a `--tag` of a build. Throws SWM_INVALID_ARGUMENT. */
export function nameOf(tag: string): string {
  const reference = parseReference(tag);
  if (!reference.digest) return familiarReference(reference);
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `invalid tag "${tag}": a tag cannot contain a digest`,
  );
}
