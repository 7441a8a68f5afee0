/** The response of `GET /distribution/{name}/json`. */
export interface DistributionInspect {
  readonly Descriptor: {
    readonly mediaType: string;
    readonly digest: string;
    readonly size: number;
  };
  readonly Platforms?: readonly { readonly architecture: string; readonly os: string }[] | null;
  /** An extension: the lookup failed with this, and the digest is the last one known for the tag. */
  readonly RegistryError?: string;
  /** With `RegistryError`: a digest that the tag may have had later, but is unavailable or unconfirmed. */
  readonly NewerDigest?: string;
}

/**
 * `registry` is a registry's recorded answer. `pulled` and `local` images have the tag on a node.
 * `pinned` comes from a spec's `name:tag@digest`, which no registry has confirmed.
 */
export type TagSource = 'registry' | 'pulled' | 'local' | 'pinned';

/** An entry of `Versions` in the response of `GET /distribution/{name}/json?local&versions`. */
export interface TagVersion {
  readonly Digest: string;
  readonly Source: TagSource;
  /** In ms since 1970; 0 if unknown. */
  readonly SeenAt: number;
  /** Absent if the node lacks the image. */
  readonly Image?: DistributionInspect | undefined;
}
