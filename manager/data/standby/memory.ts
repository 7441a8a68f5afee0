/** What the leader remembers about a volume. A failover only repeats an attempt or a wait. Times are monotonic. */
export interface VolumeMemory {
  /** By node: when it could not take the copy. */
  readonly failedAt: Map<string, number>;
  /** Since when the copy's node has been down or ineligible. */
  unfitSince?: number | undefined;
  /** Of the first and the last update in a row that its target deferred. */
  deferred?: { readonly since: number; readonly at: number } | undefined;
  /** When the last cleanup ended, if it left something behind. */
  uncleanAt?: number | undefined;
  /** The `surveyKey` of the last survey since the home was lost. */
  surveyed?: string | undefined;
}
