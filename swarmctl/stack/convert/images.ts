import { familiarName } from '../../../common/docker/images/reference.ts';
import { parseImage } from '../../images/reference.ts';
import type { Report } from './report.ts';
import type { ServiceScope } from './scope.ts';

/** The image as the file names it, or Compose's name for a built one. */
export function writtenImage({ stack, key, service }: ServiceScope): string {
  return service.image || `${stack.project.name}-${key}`.toLowerCase();
}

/** In the form that Docker's CLI sends: the short name, with `:latest` if it has no tag or digest. */
export function normalizedImage(text: string, report: Report): string {
  const reference = report.at('image').attempt(() => parseImage(text));
  if (!reference) return text;
  const { digest, tag = digest ? undefined : 'latest' } = reference;
  return `${familiarName(reference)}${tag ? `:${tag}` : ''}${digest ? `@${digest}` : ''}`;
}
