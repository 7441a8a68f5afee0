import { abbreviate } from '../../common/base/abbreviate.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';

const PRINTABLE_ASCII = /^[ -~]*$/;

/** Truncates a long field, and escapes control characters, which a terminal or the journal would act on. */
export function boundedField(text = ''): string {
  const { max } = AUDIT_LIMITS.field;
  if (text.length <= max && PRINTABLE_ASCII.test(text)) return text;
  return abbreviate(escaped(abbreviate(text, max)), max);
}

function escaped(text: string): string {
  return text.replace(
    /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
