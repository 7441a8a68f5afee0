import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { type ErrorCode, SwarmError } from '../../../../common/base/errors.ts';
import { redactSecrets } from '../../../../common/data/backups/redact.ts';
import { RESTIC_LIMITS } from '../../../../common/limits/restic.ts';
import { FREE_VOLUME_SPACE } from '../../../../common/remedies/disk-space.ts';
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
  unavailable: {
    code: 'SWM_FAILED_PRECONDITION',
    summary: 'the server keeps reporting a temporary error',
    hint: "Retry later, or see the server's log or status page.",
  },
  diskFull: {
    code: 'SWM_RESOURCE_EXHAUSTED',
    summary: "the node's disk is full",
    hint: FREE_VOLUME_SPACE,
  },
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

/** A server that is out of space. "storage" and "quota" alone may be part of a name. */
const NO_SPACE =
  /no space left|insufficient storage|code \w*QuotaExceeded|quota (\w+ ){0,3}(exceeded|reached)|(exceed|reach)(s|ed)? (\w+ ){0,3}quota([ .,]|$)|storage (\w+ ){0,6}(full|free|cap|capacity)([ .,]|$)/;
/** What S3 clients are to retry. restic prints the server's message, or else its code or HTTP status. */
const TRANSIENT =
  /internal (server )?error|reduce your (concurrent )?request rate|slow down|please (try again|retry)|(service|server) (\w+ ){0,2}(unavailable|busy)|too many requests|bad gateway|gateway time-?out|within the timeout period|code (SlowDown|Throttl|Request(Throttled|LimitExceeded|Timeout)|ServiceUnavailable)|: (408|429|499|50[0234]|52\d)( |$)/i;
const ANY_URL = /\b(s3:)?(https?|sftp):\/\/[^\s"]*[^\s":]/g;
/** Up to the cause, since a file's name may have spaces. */
const PATH = /(?<=^|[\s"])\.?\/.*?(?=: |"|$)/g;

/**
 * The first match wins. `Save(<…>)` is a write to the target. Each pattern has a space or a colon, so that
 * it matches no name of a host, bucket or volume.
 */
const BY_MESSAGE: readonly (readonly [Failure, RegExp])[] = [
  ['targetFull', new RegExp(`(Save\\(<|create repository).*(${NO_SPACE.source})`, 'i')],
  ['diskFull', /no space left on device|disk quota exceeded/],
  ['hostKey', /Host key verification failed/],
  ['certificate', /x509: /],
  ['denied', /(access|permission) denied|signature we calculated|access key id|read-only file/i],
  ['rejected', /Save\(<.*(internal error|\(SSH_FX_FAILURE\))/i],
  ['noSsh', /"ssh": executable file not found/],
  ['noConfig', /repository already contains/],
  ['unreachable', /dial tcp|ssh: (connect|could not)|connection (lost|reset|timed)|ssh command/i],
  // Go's HTTP client words every transport error this way.
  ['unreachable', /\b(Get|Head|Put|Post|Delete) "[^"]*": /],
  ['unavailable', TRANSIENT],
  [
    'damaged',
    /contains errors|ciphertext verif|decrypting blob|invalid data|not found in (index|repo)|packs from index missing|index is not complete|size does not match/,
  ],
  // The index lists a pack that the target has lost.
  ['damaged', /(?<!Save\()<data\/\w+>.*(no such file|not exist)/],
];
const PERMANENT: readonly Failure[] = ['targetFull', 'diskFull', 'certificate', 'denied'];
const LOST_SNAPSHOT =
  /^Ignoring.*(invalid data|ciphertext verif|not exist|no such file|no matching ID)/;
const DETAIL_LENGTH = 600;

export class ResticError extends SwarmError {
  readonly failure: Failure;
  /** The detail, for patterns. */
  readonly wording: string;

  constructor(failure: Failure, access: RepositoryAccess, detail = '') {
    const { code, hint, summary }: Description = FAILURES[failure];
    const cause = abbreviate(redactSecrets(detail, access), DETAIL_LENGTH);
    super(code, [access.address, summary, cause].filter(Boolean).join(': '), { hint });
    this.failure = failure;
    this.wording = withoutNames(cause, access);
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
    const message = messages.find((each) => pattern.test(withoutNames(each, access)));
    if (message) return new ResticError(failure, access, failure === 'damaged' ? all : message);
  }
  return new ResticError('other', access, all || `exit code ${exitCode}`);
}

/** A request that restic is about to repeat. */
export interface FailedRequest {
  readonly messages: readonly string[];
  readonly attempts: number;
  /** The sum of its backoffs so far. */
  readonly waitedMs: number;
}

export function isTransient(access: RepositoryAccess, messages: readonly string[]): boolean {
  return messages.some((message) => TRANSIENT.test(withoutNames(message, access)));
}

/** The error with which to give up; undefined to go on. restic would retry any request for 15 minutes. */
export function finalError(
  access: RepositoryAccess,
  { messages, attempts, waitedMs }: FailedRequest,
  maxAttempts: number,
): ResticError | undefined {
  const error = errorOf(access, messages);
  if (PERMANENT.includes(error.failure)) return error;
  if (isTransient(access, messages))
    return waitedMs >= RESTIC_LIMITS.transientErrors.max * 1_000 ? error : undefined;
  const limit = error.failure === 'rejected' ? RESTIC_LIMITS.queryAttempts.max : maxAttempts;
  return attempts >= limit ? error : undefined;
}

/** Leaves the words of restic and the server: a user chooses the address, and the names of files. */
function withoutNames(message: string, { address }: RepositoryAccess): string {
  // A directory's address may contain the colon at which PATH ends.
  const masked = message.replaceAll(address, address.startsWith('/') ? '/TARGET' : 'TARGET');
  return masked.replace(ANY_URL, 'URL').replace(PATH, 'PATH');
}

/** `restic snapshots` exits with 0 even if it could load none. A lost one must not hide the others. */
export function omissionIn(
  access: RepositoryAccess,
  warnings: readonly string[],
  isStrict: boolean,
): ResticError | undefined {
  const omissions = warnings
    .filter((warning) => /^(Ignoring|could not load snapshots)/.test(warning))
    .filter((warning) => isStrict || !LOST_SNAPSHOT.test(withoutNames(warning, access)));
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
