/** Bounds what a node may claim as a canary's ID, in gossip and in samples. */
export function isCanaryId(text: string): boolean {
  return /^[\w.-]{1,64}$/.test(text);
}
