import { closestWord } from '../../../common/base/spelling.ts';
import { ATTRIBUTE_NAMES, isAttribute, splitConstraint } from './constraint.ts';

const SHORT_NAME = 4;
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
  const full = ATTRIBUTE_NAMES.find((attribute) => attribute.endsWith(`.${name.toLowerCase()}`));
  // Two edits turn any short word into another: `node.zone` is no typo of `node.role`.
  const misspelled =
    name.length > SHORT_NAME
      ? (closestWord(`node.${name}`, ATTRIBUTE_NAMES) ?? closestWord(key, ATTRIBUTE_NAMES))
      : undefined;
  return full ?? misspelled ?? `node.labels.${name.replace(/^.*labels\.?/i, '') || 'NAME'}`;
}
