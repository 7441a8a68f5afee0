import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TargetCredentialsObject } from '../../../common/api/data/backups.ts';
import type { SftpAddress } from '../../../common/data/backups/address.ts';
import { decodeText, PEM } from '../../../common/formats/text-file.ts';
import { CliError } from '../../base/cli-error.ts';
import { homeDirectory } from '../../base/platform/paths.ts';
import { askYesNo } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { type HostKey, hostKeysIn, knownHostName } from './known-hosts.ts';
import { pemBlocks } from './pem.ts';
import { readSecretFile } from './secret-file.ts';

export interface SftpFlags {
  readonly sshKey?: string;
  readonly knownHosts?: string;
  readonly hostKey?: string;
}

const KEYGEN = "ssh-keygen -t ed25519 -N '' -f FILE";
const SCAN_TIMEOUT_SECONDS = 15;
/** An OpenSSH key starts with its format and its cipher. */
const UNENCRYPTED = 'openssh-key-v1\0\0\0\0\x04none';

export async function gatherSftp(
  context: Context,
  address: SftpAddress,
  flags: SftpFlags,
): Promise<TargetCredentialsObject> {
  if (flags.sshKey === undefined) {
    throw new CliError(
      `SFTP requires --ssh-key FILE: create a key with \`${KEYGEN}\`, and authorize FILE.pub on the server`,
    );
  }
  const SSHKey = await readSecretFile(context, '--ssh-key', flags.sshKey, parseSshKey);
  const keys = await trustedKeys(context, address, flags);
  return { SSHKey, KnownHosts: keys.map(({ line }) => line).join('') };
}

export function parseSshKey(bytes: Buffer): string {
  const key = pemBlocks(decodeText(bytes, PEM)).find(({ label }) => label.endsWith('PRIVATE KEY'));
  if (!key) throw new CliError('it is not a private key in OpenSSH or PEM format');
  const isEncrypted = key.label.startsWith('OPENSSH')
    ? !Buffer.from(key.body, 'base64').toString('latin1').startsWith(UNENCRYPTED)
    : key.text.includes('ENCRYPTED');
  if (isEncrypted)
    throw new CliError(`nodes cannot enter its passphrase: create a key with \`${KEYGEN}\``);
  return key.text;
}

export function parseKnownHosts(bytes: Buffer, name: string): HostKey[] {
  const keys = hostKeysIn(decodeText(bytes, PEM), name);
  if (keys.every(({ isRevoked }) => isRevoked)) throw new CliError(`it has no key for ${name}`);
  return keys;
}

async function trustedKeys(
  context: Context,
  address: SftpAddress,
  { knownHosts, hostKey }: SftpFlags,
): Promise<HostKey[]> {
  const name = knownHostName(address);
  if (knownHosts !== undefined) {
    const parse = (bytes: Buffer) => parseKnownHosts(bytes, name);
    return readSecretFile(context, '--known-hosts', knownHosts, parse);
  }
  if (hostKey !== undefined) {
    const offered = await scan(context, address);
    const wanted = `SHA256:${hostKey.trim().replace(/^SHA256:|=+$/gi, '')}`;
    const matching = offered.filter(({ fingerprint }) => fingerprint === wanted);
    if (matching.length > 0) return matching;
    const list = offered.map(({ type, fingerprint }) => `\n  ${type} ${fingerprint}`).join('');
    throw new CliError(`--host-key matches none of the keys that ${name} presents:${list}`);
  }
  const own = join(homeDirectory(context.env), '.ssh', 'known_hosts');
  const known = hostKeysIn(await readFile(own, 'utf8').catch(() => ''), name);
  if (known.some(({ isRevoked }) => !isRevoked)) return known;
  return [...known, await confirmKey(context, name, await scan(context, address))];
}

/** Trusts only the one key that the user has compared. */
async function confirmKey(context: Context, name: string, offered: HostKey[]): Promise<HostKey> {
  const key = (offered.find(({ type }) => type === 'ssh-ed25519') ?? offered[0]) as HostKey;
  const unknown = `${name} presents an unknown ${key.type} host key: ${key.fingerprint}\nCompare it with \`ssh-keygen -lf\` of the key in /etc/ssh on the server.`;
  if (!context.input.isTTY || !context.isTerminal)
    throw new CliError(`${unknown} Then pass it with --host-key, or use --known-hosts FILE.`);
  print(context, unknown);
  if (await askYesNo(context, 'Trust this key?', key.fingerprint)) return key;
  throw new CliError('Nothing was changed.');
}

function scan({ env }: Context, address: SftpAddress): Promise<HostKey[]> {
  const name = knownHostName(address);
  const args = ['-T', `${SCAN_TIMEOUT_SECONDS}`, '-p', `${address.port}`, '--', address.host];
  return new Promise((resolve, reject) => {
    execFile('ssh-keyscan', args, { env }, (error, stdout) => {
      const keys = hostKeysIn(stdout, name);
      if (keys.length > 0) return resolve(keys);
      const cause =
        error?.code === 'ENOENT'
          ? 'ssh-keyscan is not installed'
          : 'no SSH server answers this machine there';
      reject(new CliError(`cannot get the host key of ${name}: ${cause}; use --known-hosts FILE`));
    });
  });
}
