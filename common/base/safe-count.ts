/** For a count that a node or restic reports: managers cannot decode a Raft entry with an unsafe integer. */
export function safeCount(value: unknown, fallback = 0): number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : fallback;
}
