import { invalid } from '../../../common/base/errors.ts';
import { familiarReference } from '../../../common/docker/images/reference.ts';
import { parseReference } from '../../runtime/image/store/reference.ts';

/** The familiar name for a `--tag` of a build. Throws SWM_INVALID_ARGUMENT. */
export function nameOf(tag: string): string {
  const reference = parseReference(tag);
  if (!reference.digest) return familiarReference(reference);
  throw invalid(`invalid tag "${tag}": a tag cannot contain a digest`);
}
