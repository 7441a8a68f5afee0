// Images that a client builds and uploads for a stack. Their repository names the owner.
import { forbidden } from '../../base/errors.ts';
import { isRepositoryPath, splitReference } from './reference.ts';

/** Reserved: nodes fetch its images from each other, and never contact this host. */
export const UPLOADS_DOMAIN = 'uploads.swarm.internal';

/** The response of `GET /stacks/{name}/uploads`, for the manager that answers. */
export interface UploadUsage {
  readonly Images: number;
  readonly Bytes: number;
  /** Why no further image is accepted. */
  readonly Refusal?: string;
  readonly Architecture: string;
  /** Those of the query's `layer` digests that the stack has uploaded before. */
  readonly Layers?: readonly string[];
}

/** The response of `POST /stacks/{name}/uploads`. */
export interface UploadedImage {
  readonly Repository: string;
  readonly Digest: string;
  readonly Platform: { readonly Architecture: string; readonly OS: string };
}

/** A stack name that is no valid repository, such as `Shop`, is hex-encoded. */
export function uploadRepository(stack: string): string {
  const isPlain = isRepositoryPath(stack) && !stack.includes('/');
  return `${UPLOADS_DOMAIN}/${isPlain ? stack : `hex/${Buffer.from(stack).toString('hex')}`}`;
}

/** The stack whose repository `reference` names; undefined for any other image. */
export function uploadOwner(reference: string): string | undefined {
  if (!reference.startsWith(`${UPLOADS_DOMAIN}/`)) return undefined;
  const path = splitReference(reference).name.slice(UPLOADS_DOMAIN.length + 1);
  return path.startsWith('hex/') ? Buffer.from(path.slice('hex/'.length), 'hex').toString() : path;
}

/**
 * The policy sees only names, so nodes must not accept an ID or a digest under another name. `owner` is
 * the stack recorded in the image. Throws SWM_PERMISSION_DENIED.
 */
export function checkImageOwner(reference: string, owner: string | undefined): void {
  const named = uploadOwner(reference);
  if (named === owner) return;
  const cause = owner ? `was uploaded for stack ${owner}` : `was not uploaded for stack ${named}`;
  throw forbidden(
    `image ${reference} ${cause}`,
    'An uploaded image runs only under its own name. To share one, push it to a registry from the machine that builds it.',
  );
}
