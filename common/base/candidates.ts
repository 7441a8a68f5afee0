const SHOWN_MAX = 10;

/** The hint of an error about an ambiguous reference. */
export function candidatesHint(candidates: readonly string[]): string {
  const hidden = candidates.length - SHOWN_MAX;
  const shown = [...candidates].sort().slice(0, SHOWN_MAX).join(', ');
  return `Use one of: ${shown}${hidden > 0 ? `, or ${hidden} more` : ''}.`;
}
