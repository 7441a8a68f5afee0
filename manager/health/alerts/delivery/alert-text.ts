// Alerts as lines of a chat message, in which users' text has no markup, link or mention.
import type { AlertObject } from '../../../../common/api/health/alerts.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';

export interface TextStyle {
  /** Encloses users' text. */
  readonly quote: string;
  readonly escapes: Readonly<Record<string, string>>;
}

const COMMON_ESCAPES = { '`': "'", '@': '@\u200b' };
export const SLACK_STYLE: TextStyle = {
  quote: '`',
  escapes: { ...COMMON_ESCAPES, '&': '&amp;', '<': '&lt;', '>': '&gt;' },
};
/** A code span shows entities literally, so look-alikes disarm `<users/all>` and `<URL|text>`. */
export const MARKDOWN_STYLE: TextStyle = {
  quote: '`',
  escapes: { ...COMMON_ESCAPES, '<': '‹', '>': '›' },
};
/** A TextRun has no Markdown, but expands `{{DATE(…)}}`. */
export const CARD_STYLE: TextStyle = {
  quote: '',
  escapes: { ...MARKDOWN_STYLE.escapes, '{': '{\u200b' },
};

/** The lines share `maxLength` equally, which includes their line breaks. */
export function alertLines(
  alerts: readonly AlertObject[],
  style: TextStyle,
  maxLength = Infinity,
): string[] {
  const listed = alerts.slice(0, ALERT_LIMITS.textLines.max);
  const more = alerts.length - listed.length;
  const footer = more > 0 ? [`and ${more} more: see "swarmctl alert ls"`] : [];
  const width = Math.floor((maxLength - footer.join().length) / listed.length) - 1;
  return [...listed.map((alert) => lineOf(alert, style, width)), ...footer];
}

function lineOf(
  { status, kind, object, summary }: AlertObject,
  style: TextStyle,
  width: number,
): string {
  const subject = `${kind}, ${object.type} ${literal(object.name, style, width / 2)}`;
  if (status === 'resolved') return `RESOLVED ${subject}`;
  const head = `FIRING ${subject}: `;
  return head + literal(summary, style, width - head.length);
}

/** Truncates between characters, never inside an escape or a surrogate pair. */
function literal(text: string, { quote, escapes }: TextStyle, width: number): string {
  let result = quote;
  for (const char of text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ')) {
    const longer = result + (escapes[char] ?? char);
    if (longer.length + quote.length + 1 > width) return `${result}…${quote}`;
    result = longer;
  }
  return result + quote;
}
