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
}
