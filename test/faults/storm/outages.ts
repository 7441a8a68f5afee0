/** One new connection, or question, and what became of it. Milliseconds of one clock. */
export interface Attempt {
  readonly beganAt: number;
  readonly ok: boolean;
}

/**
 * The longest time, within `from` and `to`, in which attempts came to nothing: milliseconds from the
 * first that failed to the next that was answered, after which none failed for `quietMs`. With 0 that is
 * a time in which every attempt failed. `attempts` are in the order in which they began.
 */
export function longestOutage(
  attempts: readonly Attempt[],
  { from, to, quietMs = 0 }: { from: number; to: number; quietMs?: number },
): number {
  let longest = 0;
  let began: number | undefined;
  let answered: number | undefined;
  const end = (at: number) => {
    longest = Math.max(longest, at - (began ?? at));
    began = answered = undefined;
  };
  for (const { beganAt, ok } of attempts) {
    if (beganAt < from) continue;
    if (beganAt >= to) break;
    if (answered !== undefined && beganAt - answered >= quietMs) end(answered);
    if (!ok) {
      began ??= beganAt;
      answered = undefined;
    } else if (began !== undefined) answered ??= beganAt;
  }
  end(answered ?? to);
  return longest;
}
