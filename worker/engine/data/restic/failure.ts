import { abbreviate } from '../../../../common/abbreviate.ts';
import { redactSecrets } from '../../../../common/backups/redact.ts';
import { type ErrorCode, SwarmError } from '../../../../common/errors.ts';
import { RESTIC_LIMITS } from '../../../../common/limits/restic.ts';
import type { RepositoryAccess } from './access.ts';

interface Description {
  readonly code: ErrorCode;
  readonly summary: string;
  readonly hint?: string;
}

const FAILURES = {
  missing: {
    code: 'SWM_NOT_FOUND',
    summary: 'no repository exists there',
    hint: 'Check the address. A directory must be mounted on every node that uses it.',
  },
  password: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: 'wrong password',
    hint: 'Use the password that was saved when the target was first added.',
  },
  locked: {
    code: 'SWM_CONFLICT',
    summary: 'another process has locked the repository',
    hint: 'Retry later: the lock of a dead node expires after 30 minutes.',
  },
  incomplete: { code: 'SWM_FAILED_PRECONDITION', summary: 'some files could not be read' },
  targetFull: {
    code: 'SWM_RESOURCE_EXHAUSTED',
    summary: 'the target is full',
    hint: 'Free disk space there, or raise its quota.',
  },
  rejected: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: 'the target rejects writes',
    hint: "Check whether it is full, and see the server's log.",
  },
  diskFull: { code: 'SWM_RESOURCE_EXHAUSTED', summary: "the node's disk is full" },
  hostKey: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: "the server's host key is not in the target's known_hosts",
    hint: "Verify the server's key, then update the target.",
  },
  certificate: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: "the server's certificate is not trusted",
    hint: "Give the target the server's CA certificate.",
  },
  denied: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: 'access denied',
    hint: "Check the target's credentials and permissions.",
  },
  noSsh: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: 'ssh is not installed',
    hint: 'Install openssh-client.',
  },
  noConfig: {
    code: 'SWM_DAMAGED',
    summary: 'the repository has no config file',
    hint: 'If it has no snapshots, its creation was interrupted: delete its keys directory. Otherwise use another address.',
  },
  unreachable: { code: 'SWM_FAILED_PRECONDITION', summary: 'the target is unreachable' },
  damaged: {
    code: 'SWM_DAMAGED',
    summary: 'the repository is damaged',
    hint: 'Run restic check on it for the repair steps.',
  },
  stalled: { code: 'SWM_TIMEOUT', summary: 'the target does not respond' },
  killed: {
    code: 'SWM_INTERNAL',
    summary: 'restic was killed',
    hint: "Check the node's kernel log for an OOM kill.",
  },
  other: { code: 'SWM_FAILED_PRECONDITION', summary: 'restic failed' },
} as const satisfies Record<string, Description>;

export type Failure = keyof typeof FAILURES;

const BY_EXIT_CODE: Readonly<Record<number, Failure>> = {
  3: 'incomplete',
  10: 'missing',
  11: 'locked',
  12: 'password',
};

/** The first match wins. `Save(<…>)` is a write to the target. */
const BY_MESSAGE: readonly (readonly [Failure, RegExp])[] = [
  ['targetFull', /(Save\(<|create repository).*(no space left|quota|storage.*(full|free|cap))/i],
  ['diskFull', /no space left on device|disk quota exceeded/],
  ['hostKey', /Host key verification failed/],
  ['certificate', /x509: /],
  ['denied', /(access|permission) denied|signature we calculated|access key id|read-only file/i],
  ['rejected', /Save\(<.*(internal error|SSH_FX_FAILURE)/i],
  ['noSsh', /"ssh": executable file not found/],
  ['noConfig', /repository already contains/],
  ['unreachable', /dial tcp|ssh: (connect|could not)|connection (lost|reset|timed)|ssh command/i],
  // Go's HTTP client words every transport error this way.
  ['unreachable', /\b(Get|Head|Put|Post|Delete) "https?:\S+": /],
  ['damaged', /contains errors|ciphertext|decrypting blob|invalid data|not found in (index|repo)/],
];
const PERMANENT: readonly Failure[] = ['targetFull', 'diskFull', 'certificate', 'denied'];
const LOST_SNAPSHOT = /^Ignoring.*(invalid data|ciphertext|not exist|no such file|no matching ID)/;
const DETAIL_LENGTH = 600;

export class ResticError extends SwarmError {
  readonly failure: Failure;

  constructor(failure: Failure, access: RepositoryAccess, detail = '') {
    const { code, hint, summary }: Description = FAILURES[failure];
    const cause = abbreviate(redactSecrets(detail, access), DETAIL_LENGTH);
    super(code, [access.address, summary, cause].filter(Boolean).join(': '), { hint });
    this.failure = failure;
  }
}

export function isFailure(error: unknown, ...failures: Failure[]): error is ResticError {
  return error instanceof ResticError && failures.includes(error.failure);
}

/** The error for restic's messages, and for its exit code unless it is still running. */
export function errorOf(
  access: RepositoryAccess,
  messages: readonly string[],
  exitCode = 1,
): ResticError {
  const known = BY_EXIT_CODE[exitCode];
  if (known === 'missing' || known === 'password') return new ResticError(known, access);
  const all = messages.join('; ');
  if (known) return new ResticError(known, access, all.replace(/; storage ID.*/, ''));
  for (const [failure, pattern] of BY_MESSAGE) {
    const message = messages.find((each) => pattern.test(each));
    if (message) return new ResticError(failure, access, failure === 'damaged' ? all : message);
  }
  return new ResticError('other', access, all || `exit code ${exitCode}`);
}

/** The attempts that a request is worth. restic would retry any for 15 minutes. */
export function attemptsFor({ failure }: ResticError, limit: number): number {
  if (PERMANENT.includes(failure)) return 1;
  return failure === 'rejected' ? RESTIC_LIMITS.queryAttempts.max : limit;
}

/** `restic snapshots` exits with 0 even if it could load none. A lost one must not hide the others. */
export function omissionIn(
  access: RepositoryAccess,
  warnings: readonly string[],
  isStrict: boolean,
): ResticError | undefined {
  const omissions = warnings
    .filter((warning) => /^(Ignoring|could not load snapshots)/.test(warning))
    .filter((warning) => isStrict || !LOST_SNAPSHOT.test(warning));
  return omissions.length > 0 ? errorOf(access, omissions) : undefined;
}

/** The text of a line on restic's stderr, which is JSON for some commands, without stack traces. */
export function messagesIn(line: string): string[] {
  return textOf(line)
    .split('\n')
    .filter((part) => !/^(\t|(github\.com|golang\.org)\/|(main|runtime)\.)/.test(part))
    .map((part) => part.replace(/^(Fatal: )+/, '').trim())
    .filter(Boolean);
}

function textOf(line: string): string {
  try {
    const { error, item, message } = JSON.parse(line);
    return `${message ?? error?.message ?? item ?? line}`;
  } catch {
    return line;
  }
}
