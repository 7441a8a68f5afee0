import { isIPv6 } from 'node:net';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { BACKUP_ACCESS_LIMITS } from '../../limits/backup-access.ts';
import { checkLimit } from '../../limits/limit.ts';
import { isPort } from '../../net/port.ts';

export interface S3Address {
  readonly kind: 's3';
  /** An origin, such as `https://s3.example.com:9000`. */
  readonly endpoint: string;
  /** BUCKET or BUCKET/PREFIX. */
  readonly path: string;
}

export interface SftpAddress {
  readonly kind: 'sftp';
  readonly user: string;
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** Absolute, or relative to the user's home directory. */
  readonly path: string;
}

export interface DirectoryAddress {
  readonly kind: 'directory';
  readonly path: string;
}

export type TargetAddress = S3Address | SftpAddress | DirectoryAddress;

export const SSH_PORT = 22;
const AWS_ENDPOINT = 'https://s3.amazonaws.com';
const S3_FORM = 's3:https://HOST/BUCKET/PATH';
const SFTP_FORMS = 'sftp:USER@HOST:/PATH or sftp://USER@HOST:PORT//PATH';
const ALL_FORMS = `Use ${S3_FORM}, sftp:USER@HOST:/PATH or an absolute path.`;
/** These become arguments of ssh, so neither may start with a dash. */
const USER = /^\w[\w.@+-]*$/;
const HOST = /^\w[\w.-]*$/;

/**
 * Accepts restic's forms, and the AWS CLI's s3://BUCKET/PATH, which refers to `s3Endpoint`. Errors never
 * quote the text, since it may contain a password.
 */
export function parseAddress(text: string, s3Endpoint?: string): TargetAddress {
  checkLimit(BACKUP_ACCESS_LIMITS.address, 'address', text.length);
  checkPrintable(text);
  if (text.startsWith('/')) return parseDirectory(text);
  const [, scheme = '', rest = ''] = /^(\w+):(.*)$/s.exec(text) ?? [];
  if (scheme === 'local') return parseDirectory(rest);
  if (scheme === 'sftp') return parseSftp(rest);
  if (scheme === 's3')
    return parseS3(rest.startsWith('//') ? withEndpoint(rest.slice(2), s3Endpoint) : rest);
  if (/^(azure|b2|gs|rclone|rest|swift)$/.test(scheme))
    throw refusal(`restic's ${scheme} backend is not supported`, ALL_FORMS);
  throw refusal('it is neither S3, SFTP nor an absolute path', ALL_FORMS);
}

/** The form that is stored, and that restic takes. `/NAME` can be appended to it. */
export function formatAddress(address: TargetAddress): string {
  if (address.kind === 'directory') return address.path;
  const path = address.path.split('/').map(encodeURIComponent).join('/');
  if (address.kind === 's3') return `s3:${address.endpoint}/${path}`;
  const { user, host, port } = address;
  return `sftp://${user}@${isIPv6(host) ? `[${host}]` : host}:${port}/${path}`;
}

export function normalizeAddress(text: string): string {
  const normal = formatAddress(parseAddress(text));
  checkLimit(BACKUP_ACCESS_LIMITS.address, 'address', normal.length);
  return normal;
}

function parseDirectory(text: string): DirectoryAddress {
  if (!text.startsWith('/')) throw refusal('the directory is not an absolute path', ALL_FORMS);
  return { kind: 'directory', path: cleanPath(text) };
}

/** In s3://NAME/PATH, NAME is a host to restic and a bucket to the AWS CLI. */
function withEndpoint(text: string, endpoint: string | undefined): string {
  const [name = ''] = text.split('/');
  if (/[:@]|\.amazonaws\.com$/.test(name)) return text;
  if (name.includes('.'))
    throw refusal('a name with dots after s3:// could be a host or a bucket', `Use ${S3_FORM}.`);
  return `${endpoint || AWS_ENDPOINT}/${text}`;
}

function parseS3(text: string): S3Address {
  const [, scheme, authority = '', rest = ''] = /^(https?:\/\/)?([^/]*)\/*(.*)$/is.exec(text) ?? [];
  // A secret key may contain slashes.
  if (text.includes('@')) throw embeddedSecret();
  if (/[?#\\]/.test(text)) throw refusal('it contains ?, # or \\', `Use ${S3_FORM}.`);
  const url = URL.parse(`${scheme ?? 'https://'}${authority}`);
  if (!url || authority.endsWith(':') || url.port === '0')
    throw refusal('its host or port is not valid', `Use ${S3_FORM}.`);
  const path = scheme ? decodePath(rest) : rest;
  if (!/^\w[\w.-]*(\/|$)/.test(path)) throw refusal('it has no valid bucket', `Use ${S3_FORM}.`);
  return { kind: 's3', endpoint: url.origin, path: cleanPath(path) };
}

function parseSftp(text: string): SftpAddress {
  const isUrl = text.startsWith('//');
  if (/^(\/\/)?[^/@:]*:.*@/s.test(text)) throw embeddedSecret();
  const form = isUrl
    ? /^\/\/(?<user>[^/]+)@(?:\[(?<v6>[^\]]+)\]|(?<name>[^/:]+))(?::(?<port>\d+))?\/(?<path>.*)$/s
    : /^(?<user>[^/:]+)@(?:\[(?<v6>[^\]]+)\]|(?<name>[^/:]+)):(?<path>.*)$/s;
  const { user, v6, name = '', port = SSH_PORT, path = '' } = form.exec(text)?.groups ?? {};
  const hint = `Use ${SFTP_FORMS}.`;
  if (!user) throw refusal('SFTP requires a user, a host and a path', hint);
  if (!USER.test(user)) throw refusal('its user name is not valid', hint);
  if (v6 ? !isIPv6(v6) || v6.includes('%') : !HOST.test(name))
    throw refusal('its host is not valid', hint);
  if (!isPort(Number(port))) throw refusal('its port is not valid', hint);
  if (!isUrl && /^\d+[:/]/.test(path)) throw refusal('a port requires the sftp:// form', hint);
  // SFTP servers do not expand a tilde.
  const cleaned = cleanPath((isUrl ? decodePath(path) : path).replace(/^~\/+/, ''));
  if (cleaned.startsWith('~')) throw refusal('its path starts with ~', hint);
  const host = (v6 ?? name).toLowerCase();
  return { kind: 'sftp', user, host, port: Number(port), path: cleaned };
}

function cleanPath(path: string): string {
  checkPrintable(path);
  const names = path.split('/').filter((name) => name !== '' && name !== '.');
  if (names.includes('..')) throw refusal('its path contains ".."');
  if (names.length === 0) throw refusal('it names no directory for the backups', ALL_FORMS);
  const cleaned = `${path.startsWith('/') ? '/' : ''}${names.join('/')}`;
  if (cleaned !== cleaned.trim()) throw refusal('its path starts or ends with a space');
  return cleaned;
}

function decodePath(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    throw refusal('its path has an invalid % escape', 'Write a percent sign as %25.');
  }
}

function checkPrintable(text: string): void {
  if (/[\p{Cc}\p{Cf}\p{Surrogate}]/u.test(text)) throw refusal('it contains a control character');
}

function embeddedSecret(): SwarmError {
  return refusal(
    'it contains credentials',
    'Pass them separately: --s3-credentials for S3, or --ssh-key for SFTP.',
  );
}

function refusal(cause: string, hint?: string): SwarmError {
  return invalid(`invalid target address: ${cause}`, hint);
}
