// The users of basic authentication. No message quotes the file, which is a secret.
import { invalid } from '../../base/errors.ts';
import { checkLimit } from '../../limits/limit.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';

export interface HtpasswdEntry {
  readonly user: string;
  readonly hash: string;
}

const USER = /^[\w.@+-]+$/;
const BCRYPT = /^\$2[aby]\$(0[4-9]|[1-3]\d)\$[./A-Za-z\d]{53}$/;
/** The formats that crypt(3) checks on all supported distributions; yescrypt at its default cost. */
const HASHES = [
  BCRYPT,
  /^\$1\$[./A-Za-z\d]{1,8}\$[./A-Za-z\d]{22}$/,
  /^\$5\$(rounds=[1-9]\d{3,8}\$)?[./A-Za-z\d]{1,16}\$[./A-Za-z\d]{43}$/,
  /^\$6\$(rounds=[1-9]\d{3,8}\$)?[./A-Za-z\d]{1,16}\$[./A-Za-z\d]{86}$/,
  /^\$y\$j9T\$[./A-Za-z\d]{1,86}\$[./A-Za-z\d]{43}$/,
];
const ONE_ENCODING = 'Save the whole file as UTF-8.';
const REMEDY = 'Create each line with "htpasswd -nB USER", or its hash with "openssl passwd -6".';

/** Skips empty lines and comments. Throws SWM_INVALID_ARGUMENT. */
export function parseHtpasswd(text: string): HtpasswdEntry[] {
  checkLimit(ROUTE_LIMITS.htpasswdBytes, 'htpasswd', Buffer.byteLength(text));
  const entries = new Map<string, HtpasswdEntry>();
  for (const [index, written] of text.split(/\r\n?|\n/).entries()) {
    const line = written.trim();
    if (line === '' || line.startsWith('#')) continue;
    const where = `line ${index + 1}`;
    const entry = parseLine(line, where);
    if (entries.has(entry.user)) throw invalid(`${where} repeats a user`, 'List each user once.');
    entries.set(entry.user, entry);
  }
  if (entries.size === 0) throw invalid('there is no USER:HASH line', REMEDY);
  const costMs = [...entries.values()].reduce((sum, { hash }) => sum + hashCostMs(hash), 0);
  checkLimit(ROUTE_LIMITS.htpasswdCost, 'htpasswd', costMs);
  return [...entries.values()];
}

/** An estimate of the CPU time that crypt(3) takes for a supported hash. */
export function hashCostMs(hash: string): number {
  const bcryptCost = BCRYPT.exec(hash)?.[1];
  if (bcryptCost) return 2 ** (Number(bcryptCost) - 4);
  if (hash.startsWith('$y$')) return 20;
  if (hash.startsWith('$1$')) return 1;
  return Math.ceil(Number(/rounds=(\d+)/.exec(hash)?.[1] ?? 5_000) / 2_500);
}

function parseLine(line: string, where: string): HtpasswdEntry {
  const [user, hash] = line.split(':');
  if (`${user}${hash}`.includes('\0'))
    throw invalid(`${where} has NUL bytes, as if it were in another encoding`, ONE_ENCODING);
  if (!user || !hash) throw invalid(`${where} is not USER:HASH`, REMEDY);
  checkLimit(ROUTE_LIMITS.user, where, user.length);
  if (!USER.test(user))
    throw invalid(`${where} has an invalid user name`, 'Use ASCII letters, digits and ._@+-.');
  if (!HASHES.some((format) => format.test(hash)))
    throw invalid(`${where} has ${describeUnsupported(hash)}`, REMEDY);
  // HAProxy computes the hash for each login, on a thread that other routes share.
  checkLimit(ROUTE_LIMITS.bcryptCost, where, Number(BCRYPT.exec(hash)?.[1] ?? 0));
  checkLimit(ROUTE_LIMITS.hashRounds, where, Number(/rounds=(\d+)/.exec(hash)?.[1] ?? 0));
  return { user, hash };
}

function describeUnsupported(hash: string): string {
  if (hash.startsWith('$apr1$')) return 'an Apache MD5 hash (apr1), which crypt(3) cannot check';
  if (/^\{S?SHA\}/.test(hash)) return 'a SHA-1 hash, which crypt(3) cannot check';
  if (hash.startsWith('$$')) return 'doubled dollar signs, which only a Compose file needs';
  return hash.startsWith('$')
    ? 'a damaged or unsupported hash'
    : 'a plain-text password or a DES hash';
}
