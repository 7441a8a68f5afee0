import { randomInt } from 'node:crypto';
import { CliError } from '../../base/cli-error.ts';
import { promptSecret } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { readSecretFile } from './secret-file.ts';

/** Without characters that look alike on paper. */
const ALPHABET = 'abcdefghjkmnpqrstuvwxyz23456789';
const GROUPS = 6;
const GROUP_LENGTH = 5;
const CONFIRM_ATTEMPTS = 3;

/** With `mayBeNew`, a terminal's user can have one generated, and must enter the saved copy. */
export async function gatherPassword(
  context: Context,
  file: string | undefined,
  mayBeNew: boolean,
): Promise<string> {
  const { RESTIC_PASSWORD_FILE, RESTIC_PASSWORD } = context.env;
  if (file !== undefined) return readSecretFile(context, '--password-file', file, parsePassword);
  if (RESTIC_PASSWORD_FILE)
    return readSecretFile(context, 'RESTIC_PASSWORD_FILE', RESTIC_PASSWORD_FILE, parsePassword);
  if (RESTIC_PASSWORD) return checked(RESTIC_PASSWORD, 'RESTIC_PASSWORD');
  if (!context.input.isTTY || !context.isTerminal) {
    const advice = mayBeNew
      ? '\nFor a new target, run `openssl rand -hex 24 > FILE`, and save a copy outside the cluster.'
      : '';
    throw new CliError(
      `the target's password is required: use --password-file FILE, or set RESTIC_PASSWORD${advice}`,
    );
  }
  return mayBeNew ? choose(context) : checked(await promptSecret(context, 'Target password: '));
}

/** Reads a file exactly as restic does: by its BOM, and without surrounding white space. */
export function parsePassword(bytes: Buffer): string {
  const bom = bytes.toString('hex', 0, 2);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bom] ?? 'utf-8';
  const text = new TextDecoder(encoding).decode(bytes);
  if (/[\0\uFFFD]/.test(text)) throw new CliError('it is not UTF-8 text; save the file as UTF-8');
  // Go's white space, which differs from that of String.trim.
  return checked(/\P{White_Space}(.*\P{White_Space})?/su.exec(text)?.[0] ?? '');
}

/** A password must mean the same when it is typed, in a file and in a variable. */
function checked(password: string, subject = 'the password'): string {
  if (password === '') throw new CliError(`${subject} is empty`);
  if (/^\p{White_Space}|\p{White_Space}$/u.test(password))
    throw new CliError(`${subject} starts or ends with white space: remove it`);
  if (/[\r\n]/.test(password))
    throw new CliError(`${subject} has several lines: remove everything but the password`);
  if (/[\p{Cc}\p{Cf}\uFFFD]/u.test(password))
    throw new CliError(`${subject} contains an invisible or invalid character: remove it`);
  return password;
}

async function choose(context: Context): Promise<string> {
  print(context, 'Backups are encrypted. If this address already has backups, use their password.');
  const typed = await promptSecret(context, 'Password (leave empty to generate one): ');
  const password = typed === '' ? generate() : checked(typed);
  if (typed === '') print(context, `\n    ${password}\n`);
  print(context, 'Save the password outside the cluster now: it cannot be shown or reset later.');
  for (let attempt = 0; attempt < CONFIRM_ATTEMPTS; attempt++) {
    const saved = await promptSecret(context, 'Enter your saved copy: ');
    if (saved.trim() === password) return password;
    print(context, 'The passwords differ.');
  }
  throw new CliError('Nothing was changed.');
}

function generate(): string {
  const character = () => ALPHABET[randomInt(ALPHABET.length)];
  const group = () => Array.from({ length: GROUP_LENGTH }, character).join('');
  return Array.from({ length: GROUPS }, group).join('-');
}
