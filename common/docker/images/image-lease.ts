/** The body of `POST /stacks/{name}/image-lease`, which protects a running deploy's images on one manager. */
export interface ImageLeaseRequest {
  /** Chosen by the client. */
  readonly ID: string;
  /** References, which need not exist yet. An empty list ends the lease. */
  readonly Images: readonly string[];
}

export const LEASE_RENEWAL_MS = 10_000;
