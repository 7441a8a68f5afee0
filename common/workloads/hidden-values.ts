// Removes hidden values from messages that every role reads. It works on text, because older nodes
// and the OCI runtime quote values too, and the store has the messages of earlier releases.
import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';
import { HIDDEN_VALUE } from '../api/stacks/stack.ts';

export const HIDDEN = HIDDEN_VALUE;

const NOTE = '(values hidden)';
/** A quoted value can contain any delimiter, so it extends to the end, unless `NOTE` has replaced it. */
const REST = String.raw`(?![^"';]{0,200}\(values hidden\))(.*)`;
const LOG_OPTION = '(?:(?:max|cache|syslog|fluentd|gelf)-[a-z-]{1,40}|compress|mode)';
/** Of mount(2) and the resolver; Node.js lists none of them. */
const OTHER_CODES = ['ENOTFOUND', 'ENOTBLK', 'ENOKEY', 'EKEYEXPIRED', 'EUCLEAN'];

type Causes = readonly (readonly [pattern: RegExp, cause: string])[];

const MOUNT_CAUSES: Causes = [
  [/^error resolving/, 'cannot resolve the address of its server'],
  [/^mount /, 'the mount call failed'],
  [/^filesystem helper/, 'the filesystem helper failed'],
];

const TEMPLATE_CAUSES: Causes = [
  [/there is no field/, 'it uses a field that does not exist'],
  [/function .{0,400} not defined|undefined variable/, 'it uses an undefined function or variable'],
  [/unclosed action|unexpected |has no \{\{end/, 'it has a syntax error'],
  [/is over the limit of/, 'it is over a limit for templates'],
];

/** A limit's message has only amounts. */
const OVER_LIMIT =
  /^(evaluation|output|printf|pad): \d[\w .]{0,40} is over the limit of [^()]{1,40}\([^()]{1,120}\)/;

/** The start of each message that quotes a hidden value, and what replaces the message. */
const QUOTES: readonly Quote[] = [
  quote("error while mounting volume '[^']{0,4096}': ", (start, rest) => {
    const cause = causeOf(MOUNT_CAUSES, rest) ?? 'cannot open its device';
    return `${start}${cause}${systemErrorIn(rest)} ${NOTE}`;
  }),
  quote('template "', (_, rest) => `a template cannot be expanded: ${templateCause(rest)}`),
  quote('cannot be expanded: ', (start, rest) => `${start}${templateCause(rest)}`),
  quote('template (?:references|wants) (?:secret|config) "', (start) => {
    const kind = start.split(' ')[2];
    return `a template references a ${kind} that the service does not have ${NOTE}`;
  }),
  quote('invalid log option tag: ', (start, rest) => `${start}${templateCause(rest)}`),
  quote('invalid log option [a-z]{1,6}-regex: ', (start) => `${start}syntax error ${NOTE}`),
  quote(`invalid ${LOG_OPTION}(?=: ')`, (start, rest) => {
    const [expected = ''] = /(?<='): expected [^']*$/.exec(rest) ?? [];
    return `${start} ${NOTE}${expected}`;
  }),
  quote('cannot deliver logs to [a-z]{1,10}(?= at )', (start, rest) => {
    const [backlog = ''] = /: \d+ line\(s\) of \d+ container\(s\) wait on disk$/.exec(rest) ?? [];
    return `${start}${systemErrorIn(rest)} ${NOTE}${backlog}`;
  }),
  quote('snapshot hook of service [^:(]{1,200}(?=: )', (start) => `${start} ${NOTE}`),
  quote('invalid environment variable', (start) => `${start}: no name, or a NUL byte ${NOTE}`),
];

/** Keeps the subject and the cause of a message. Applying it twice changes nothing more. */
export function withoutHiddenValues(message: string): string {
  if (message === '') return message;
  return QUOTES.reduce((text, edit) => edit(text), withoutUrlCredentials(message));
}

function withoutUrlCredentials(text: string): string {
  return text.replace(/:\/\/[^\s/]*@/g, `://${HIDDEN}@`);
}

type Quote = (text: string) => string;

function quote(start: string, replace: (start: string, rest: string) => string): Quote {
  const pattern = new RegExp(`(${start})${REST}`, 's');
  return (text) => text.replace(pattern, (_, head: string, rest: string) => replace(head, rest));
}

function causeOf(causes: Causes, text: string): string | undefined {
  return causes.find(([pattern]) => pattern.test(text))?.[1];
}

function templateCause(text: string): string {
  const cause = OVER_LIMIT.exec(text)?.[0] ?? causeOf(TEMPLATE_CAUSES, text);
  return `${cause ?? 'its evaluation failed'} ${NOTE}`;
}

/** `: ENOENT, no such file or directory`. Only known codes pass, since a value may look like one. */
function systemErrorIn(text: string): string {
  const meanings = new Map(getSystemErrorMap().values());
  for (const [code] of text.matchAll(/\bE[A-Z_]+\b/g)) {
    if (meanings.has(code)) return `: ${code}, ${meanings.get(code)}`;
    if (code in constants.errno || OTHER_CODES.includes(code)) return `: ${code}`;
  }
  return '';
}
