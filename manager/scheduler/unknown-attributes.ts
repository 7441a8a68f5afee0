import { ATTRIBUTE_NAMES, isAttribute, splitConstraint } from './constraint.ts';

/** The most edits that still count as a typo. */
const TYPO_DISTANCE = 3;
const LABEL_KEY = /^(?:(node|engine)[._-]?)?(?:spec\.)?la[bel]{2,4}s?[._-](.+)$/i;

/** The keys of `constraints` that no node has. Such a constraint never matches, even with `!=`. */
export function unknownAttributes(constraints: readonly string[]): string[] {
  const keys = constraints.flatMap((expression) => {
    const parts = splitConstraint(expression, '==') ?? splitConstraint(expression, '!=');
    return parts?.key.trim() ?? [];
  });
  return [...new Set(keys)].filter((key) => !isAttribute(key));
}

export function unknownAttributeText(key: string): string {
  return `unknown attribute ${key}, did you mean ${suggestAttribute(key)}?`;
}

export function constraintWarnings(constraints: readonly string[]): string[] {
  return unknownAttributes(constraints).map(
    (key) => `A constraint matches no node: ${unknownAttributeText(key)}`,
  );
}

/** The attribute that `key` misspells or abbreviates; otherwise the node label of that name. */
export function suggestAttribute(key: string): string {
  const [, owner = 'node', label] = LABEL_KEY.exec(key) ?? [];
  if (label) return `${owner.toLowerCase()}.labels.${label}`;
  const name = key.replace(/^nodes?\./i, '');
  const typed = name.toLowerCase();
  let best = `node.labels.${name.replace(/^.*labels\.?/i, '') || 'NAME'}`;
  // Short names allow fewer edits, or `node.zone` would be a typo of `node.role`.
  let bestDistance = Math.min(TYPO_DISTANCE, Math.floor(typed.length / 3)) + 1;
  for (const attribute of ATTRIBUTE_NAMES) {
    if (attribute.endsWith(`.${typed}`)) return attribute;
    const distance = Math.min(
      editDistance(typed, attribute.replace('node.', '')),
      editDistance(typed, attribute),
    );
    if (distance < bestDistance) [best, bestDistance] = [attribute, distance];
  }
  return best;
}

/** Levenshtein distance. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const substitution = (row[j] ?? 0) + (a[i] === b[j] ? 0 : 1);
      next.push(Math.min(substitution, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
