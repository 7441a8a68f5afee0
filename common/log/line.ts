/** Who reads the log: a program, the journal of systemd, or people at a terminal. */
export type LogReader = 'program' | 'journal' | 'terminal';

/** What a line begins with; the journal takes `<3>` for the priority, as syslog numbers them. */
const LEVELS: readonly {
  readonly from: number;
  readonly journal: string;
  readonly terminal: string;
}[] = [
  { from: 60, journal: '<2>', terminal: 'FATAL ' },
  { from: 50, journal: '<3>', terminal: 'ERROR ' },
  { from: 40, journal: '<4>', terminal: 'WARN  ' },
  { from: 30, journal: '<6>', terminal: '' },
  { from: 0, journal: '<7>', terminal: 'debug ' },
];
/** Where the stack of an unexpected error is of use. */
const FRAMES_MAX = 6;

/**
 * An event of pino as one line for people: `<4>agent: no session: connection refused (node=n1)`. Control
 * characters become spaces, so that nobody's text looks like another event.
 */
export function logLine(json: string, reader: Exclude<LogReader, 'program'>): string {
  const { level, time, module, msg, err, ...rest } = JSON.parse(json) as Record<string, unknown>;
  const start =
    LEVELS.find(({ from }) => typeof level === 'number' && level >= from)?.[reader] ?? '';
  const details = Object.entries(rest).map(([name, value]) => `${name}=${valueText(value)}`);
  const text = [textOf(module), textOf(msg), errorText(err)].filter(Boolean).join(': ');
  const line = details.length > 0 ? `${text} (${details.join(', ')})` : text;
  return `${start}${line.replace(/[\s\p{Cc}]+/gu, (gap) => (/^ +$/.test(gap) ? gap : ' '))}\n`;
}

function valueText(value: unknown): string {
  return typeof value === 'string' && !/[\s,()]/.test(value) ? value : JSON.stringify(value);
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : value == null ? '' : JSON.stringify(value);
}

/** A `SwarmError` needs only its message and hint. Other errors get the top of their stack. */
function errorText(err: unknown): string {
  if (typeof err !== 'object' || err === null || !('message' in err)) return textOf(err);
  const { message, code, hint, stack } = err as Record<string, unknown>;
  if (textOf(code).startsWith('SWM_'))
    return [message, hint].map(textOf).filter(Boolean).join('. ');
  const frames = textOf(stack)
    .split('\n')
    .filter((line) => /^\s+at /.test(line));
  return [textOf(message), ...frames.slice(0, FRAMES_MAX).map((frame) => frame.trim())].join(' ');
}
