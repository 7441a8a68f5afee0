// Our extensions of the build API; docs/internals/images.md#build-contexts has the protocol.
import { invalid } from '../../base/errors.ts';

/** The first member of the archive for `POST /build/context`: the digests of the pages, one per line. */
export const PAGE_LIST = 'pages';

/** The response of `POST /build/context`. */
export interface MissingBlobs {
  readonly Missing: readonly string[];
}

/** A build with this message has run no step. It can be repeated after another upload. */
export const CONTEXT_INCOMPLETE = 'the cache of the node lacks part of the build context';

export interface CachedContext {
  /** Contexts with one key are expected to be similar. It affects only speed. */
  readonly Key: string;
  readonly Pages: readonly string[];
}

export interface ImageContext {
  readonly Image: string;
  /** The result of another build, which `pull` must not look for in a registry. */
  readonly Local?: boolean;
}

/** The JSON that starts the body of `POST /build?inputs=LENGTH`. Without `Context`, a tar follows. */
export interface BuildInputs {
  /** The stack that is being deployed. Allows the garbage collection of the image, with its tags. */
  readonly Stack?: string;
  readonly Context?: CachedContext & { readonly Dockerfile: string };
  readonly Directories: Readonly<Record<string, CachedContext>>;
  readonly Images: Readonly<Record<string, ImageContext>>;
  /** Base64, by ID. */
  readonly Secrets: Readonly<Record<string, string>>;
}

/** Builders use the ID as a file name, and in a list of options. */
export function checkSecretId(id: string): void {
  if (/^(?!\.+$)[\w.-]{1,255}$/.test(id)) return;
  throw invalid(`invalid build secret ID "${id}": use letters, digits, "_", "." and "-"`);
}

export function checkContextName(name: string): void {
  if (/^\w[\w.:/@-]{0,511}$/.test(name)) return;
  throw invalid(`invalid build context name "${name}": use the name of a stage or an image`);
}
