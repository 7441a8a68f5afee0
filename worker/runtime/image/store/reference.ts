import { invalid } from '../../../../common/base/errors.ts';
import {
  DOCKER_HUB,
  familiarReference,
  hasValidSuffix,
  isDomain,
  isRepositoryPath,
  OFFICIAL_PREFIX,
  type Reference,
  splitDomain,
  splitReference,
} from '../../../../common/docker/images/reference.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';

const DIGEST = /^sha256:[0-9a-f]{64}$/;
const HEX_64 = /^[0-9a-f]{64}$/;

/**
 * Reads a reference as users write it; names without a registry are Docker Hub's. The tag is not
 * defaulted. Throws SWM_INVALID_ARGUMENT.
 */
export function parseReference(text: string): Reference {
  const { name, tag, digest } = splitReference(text);
  if (!hasValidSuffix({ tag, digest }) || (digest !== undefined && !isDigest(digest))) {
    throw invalid('invalid reference format');
  }
  if (HEX_64.test(name)) {
    throw invalid(`invalid repository name (${name}), cannot specify 64-byte hexadecimal strings`);
  }
  const { domain, path } = splitDomain(name);
  checkName(domain, path);
  return { domain, path, tag, digest };
}

/** Those under which an image is listed that `text` names: by its digest, and by its tag. */
export function familiarNames(text: string): string[] {
  const { digest, ...tagged } = parseReference(text);
  const byTag = tagged.tag || !digest ? [familiarReference({ ...tagged, digest: undefined })] : [];
  return digest ? [familiarReference({ ...tagged, digest }), ...byTag] : byTag;
}

/** Whether this is the id of an image, `sha256:…`, read as a name. No registry has such a repository. */
export const isIdAsName = ({ domain, path }: Reference): boolean =>
  domain === DOCKER_HUB && path === `${OFFICIAL_PREFIX}sha256`;

export const isDigest = (text: string): boolean => DIGEST.test(text);

/** The id, or the beginning of it, that `text` may be. Clients that make a service add `:latest` to that. */
export function idIn(text: string): string | undefined {
  return /^((?:sha256:)?[0-9a-f]{12,64})(?::latest)?$/.exec(text)?.[1];
}

function checkName(domain: string, path: string): void {
  if (domain.length + path.length + 1 > IMAGE_LIMITS.name.max) {
    throw invalid(`repository name must not be more than ${IMAGE_LIMITS.name.max} characters`);
  }
  if (path.toLowerCase() !== path) {
    throw invalid(`invalid reference format: repository name (${path}) must be lowercase`);
  }
  if (!isDomain(domain) || !isRepositoryPath(path)) throw invalid('invalid reference format');
}
