import {
  hasValidSuffix,
  isRepositoryPath,
  type Reference,
  splitDomain,
  splitReference,
} from '../../common/docker/images/reference.ts';
import { CliError } from '../base/cli-error.ts';

/** An image as people write it: busybox, host:5000/a/b:tag, name@sha256:…. Throws CliError. */
export function parseImage(text: string): Reference {
  const { name, tag, digest } = splitReference(text);
  if (!hasValidSuffix({ tag, digest })) throw invalid(text);
  const { domain, path } = splitDomain(name);
  if (path !== path.toLowerCase()) {
    throw new CliError(`invalid reference format: repository name (${name}) must be lowercase`);
  }
  if (!isRepositoryPath(path)) throw invalid(text);
  return { domain, path, tag, digest };
}

function invalid(text: string): CliError {
  return new CliError(`invalid reference format: "${text}" is not the name of an image`);
}

/** The API's path of an image, with what is asked of it. Slashes of names belong to the path. */
export function imagePath(image: string, action = ''): string {
  const name = image.split('/').map(encodeURIComponent).join('/');
  return `/images/${name}${action && `/${action}`}`;
}
