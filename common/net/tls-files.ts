import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';

/** The files that `--tlscacert`, `--tlscert` and `--tlskey` name, of the daemon and of its client. */
export interface TlsFlags {
  readonly tlscacert?: string | undefined;
  readonly tlscert?: string | undefined;
  readonly tlskey?: string | undefined;
}

/** What is in them, as PEM. Each side proves who it is, and checks the other one against `ca`. */
export interface TlsIdentity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const EXAMPLES = { tlscacert: 'ca.pem', tlscert: 'cert.pem', tlskey: 'key.pem' } as const;
type Flag = keyof typeof EXAMPLES;
const ALL = Object.keys(EXAMPLES) as Flag[];
const READABLE_BY_ALL = 0o004;

/**
 * Undefined without any of the flags. Throws an Error with what to do about it when one of them is
 * missing, when a file is not what its flag says, and when every user of this machine can read the key.
 * `command` is the beginning of the command line, for the message.
 */
export function readTlsFiles(flags: TlsFlags, command: string): TlsIdentity | undefined {
  const missing = ALL.filter((flag) => !flags[flag]);
  if (missing.length === ALL.length) return undefined;
  if (missing.length > 0) {
    const names = missing.map((flag) => `--${flag}`).join(' and ');
    throw new Error(
      `${names} ${missing.length > 1 ? 'are' : 'is'} missing: without all three flags one side would trust anybody. The complete line: ${withTls(command, flags)}`,
    );
  }
  const ca = read(flags, 'tlscacert');
  const cert = read(flags, 'tlscert');
  const key = read(flags, 'tlskey');
  certificateIn(ca, flags, 'tlscacert');
  checkKey(key, certificateIn(cert, flags, 'tlscert'), flags);
  return { ca, cert, key };
}

/** The command line with all three flags: those that are given, and examples. */
export function withTls(command: string, flags: TlsFlags = {}): string {
  return [command, ...ALL.map((flag) => `--${flag} ${flags[flag] || EXAMPLES[flag]}`)].join(' ');
}

function read(flags: TlsFlags, flag: Flag): string {
  const path = flags[flag] as string;
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw fault(flags, flag, code === 'ENOENT' ? 'there is no such file' : message);
  }
}

/** An empty file of authorities would be no restriction: Node then trusts those of the whole world. */
function certificateIn(pem: string, flags: TlsFlags, flag: Flag): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch {
    throw fault(flags, flag, 'there is no certificate (PEM) in it');
  }
}

function checkKey(pem: string, certificate: X509Certificate, flags: TlsFlags): void {
  const path = flags.tlskey as string;
  if (statSync(path).mode & READABLE_BY_ALL) {
    const text = `every user of this machine can read it, and pass for its owner. Change that: chmod 600 ${path}`;
    throw fault(flags, 'tlskey', text);
  }
  let fits: boolean;
  try {
    fits = certificate.checkPrivateKey(createPrivateKey(pem));
  } catch {
    throw fault(flags, 'tlskey', 'there is no private key (PEM, without a password) in it');
  }
  if (!fits) throw fault(flags, 'tlskey', `it is not the key of --tlscert ${flags.tlscert}`);
}

function fault(flags: TlsFlags, flag: Flag, text: string): Error {
  return new Error(`--${flag} ${flags[flag]}: ${text}`);
}
