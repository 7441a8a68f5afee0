/** `Retry-After` is in seconds, or a date relative to the response's `Date`. NaN if it is neither. */
export function retryAfterMs(header: (name: string) => string, now: number): number {
  const text = header('retry-after').trim();
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text) * 1_000;
  return Date.parse(text) - (Date.parse(header('date')) || now);
}
