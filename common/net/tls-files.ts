import { createPrivateKey, X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { PEM, readTextFile } from '../formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../limits/config-file.ts';

/** The paths given by `--tlscacert`, `--tlscert` and `--tlskey`, for the daemon or the client. */
export interface TlsFlags {
  readonly tlscacert?: string | undefined;
  readonly tlscert?: string | undefined;
  readonly tlskey?: string | undefined;
}

/** The PEM contents of those files, for mutual TLS: each side verifies its peer against `ca`. */
export interface TlsIdentity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const EXAMPLES = { tlscacert: 'ca.pem', tlscert: 'cert.pem', tlskey: 'key.pem' } as const;
type Flag = keyof typeof EXAMPLES;
const ALL = Object.keys(EXAMPLES) as Flag[];
const WORLD_READABLE = 0o004;

/**
 * Undefined if none of the flags is set. Throws an Error with a remedy if a flag is missing, a file
 * has the wrong content, or the key is world-readable. `command` is the start of the command line,
 * for the message.
 */
export function readTlsFiles(flags: TlsFlags, command: string): TlsIdentity | undefined {
  const missing = ALL.filter((flag) => !flags[flag]);
  if (missing.length === ALL.length) return undefined;
  if (missing.length > 0) {
    const names = missing.map((flag) => `--${flag}`).join(' and ');
    throw new Error(
      `${names} ${missing.length > 1 ? 'are' : 'is'} missing: mutual TLS requires all three flags. Full command: ${withTls(command, flags)}`,
    );
  }
  const ca = read(flags, 'tlscacert');
  const cert = read(flags, 'tlscert');
  const key = read(flags, 'tlskey');
  certificateIn(ca, flags, 'tlscacert');
  checkKey(key, certificateIn(cert, flags, 'tlscert'), flags);
  return { ca, cert, key };
}

/** For a client without a certificate. Empty if `--tlscacert` is not set. Throws as `readTlsFiles` does. */
export function readCaFile(flags: TlsFlags): { readonly ca?: string } {
  if (!flags.tlscacert) return {};
  const ca = read(flags, 'tlscacert');
  certificateIn(ca, flags, 'tlscacert');
  return { ca };
}

/** The command line with all three flags, using example values for the missing ones. */
export function withTls(command: string, flags: TlsFlags = {}): string {
  return [command, ...ALL.map((flag) => `--${flag} ${flags[flag] || EXAMPLES[flag]}`)].join(' ');
}

function read(flags: TlsFlags, flag: Flag): string {
  const path = flags[flag] as string;
  try {
    return readTextFile(path, CONFIG_FILE_LIMITS.clientFile, PEM);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw flagError(flags, flag, code === 'ENOENT' ? 'there is no such file' : message);
  }
}

/** An empty CA file must be refused: Node.js would fall back to the public root CAs. */
function certificateIn(pem: string, flags: TlsFlags, flag: Flag): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch {
    throw flagError(flags, flag, 'the file contains no PEM certificate');
  }
}

function checkKey(pem: string, certificate: X509Certificate, flags: TlsFlags): void {
  const path = flags.tlskey as string;
  // Windows has ACLs instead, and reports every file as world-readable.
  if (process.platform !== 'win32' && statSync(path).mode & WORLD_READABLE) {
    const text = `the key is world-readable, so any local user can impersonate its owner. Run: chmod 600 ${path}`;
    throw flagError(flags, 'tlskey', text);
  }
  let fits: boolean;
  try {
    fits = certificate.checkPrivateKey(createPrivateKey(pem));
  } catch {
    throw flagError(flags, 'tlskey', 'the file contains no unencrypted PEM private key');
  }
  if (!fits) throw flagError(flags, 'tlskey', `it is not the key of --tlscert ${flags.tlscert}`);
}

function flagError(flags: TlsFlags, flag: Flag, text: string): Error {
  return new Error(`--${flag} ${flags[flag]}: ${text}`);
}
