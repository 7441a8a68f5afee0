import { invalid } from '../../../../common/base/errors.ts';
import type { RepositoryAccess } from './access.ts';

export interface BackendSettings {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** ssh's messages. restic may exit before it has relayed those on stderr. */
  readonly sshLog?: string;
}

/** Returns the path of a file in memory with this content. */
export type FileOf = (content: string) => string;

const SSH_OPTIONS = [
  'BatchMode=yes',
  'PreferredAuthentications=publickey',
  'IdentitiesOnly=yes',
  'IdentityAgent=none',
  'StrictHostKeyChecking=yes',
  'GlobalKnownHostsFile=/dev/null',
  'UpdateHostKeys=no',
  'CheckHostIP=no',
  // These also end an ssh process that has outlived its restic.
  'ConnectTimeout=25',
  'ServerAliveInterval=30',
  'ServerAliveCountMax=4',
];

/** The options and variables that open a repository. No argument contains a secret. */
export function backendSettings(access: RepositoryAccess, fileOf: FileOf): BackendSettings {
  const { address, password } = access;
  if (!password) throw invalid('a backup target requires a password');
  const settings = settingsByScheme(access, fileOf);
  const env = { ...settings.env, RESTIC_REPOSITORY: address, RESTIC_PASSWORD: password };
  // Node's own error would quote the value.
  if (Object.values(env).some((value) => value.includes('\0')))
    throw invalid("a backup target's address, password and credentials cannot contain NUL");
  return { ...settings, env };
}

function settingsByScheme(access: RepositoryAccess, fileOf: FileOf): BackendSettings {
  if (access.address.startsWith('/')) return { args: [], env: {} };
  if (access.address.startsWith('s3:')) return s3Settings(access, fileOf);
  // ssh would take a host with a leading dash for an option.
  if (/^sftp:\/\/([^/@:]+@)?[\w[][^/@]*\//.test(access.address))
    return sftpSettings(access, fileOf);
  throw invalid('a backup target is s3:URL, sftp://USER@HOST:PORT//PATH or an absolute path');
}

function s3Settings({ credentials }: RepositoryAccess, fileOf: FileOf): BackendSettings {
  const { accessKeyId, caCertificate, region, secretAccessKey } = credentials ?? {};
  // Without both, restic would ask the instance metadata service for the machine's credentials.
  if (!accessKeyId || !secretAccessKey)
    throw invalid('an S3 target requires an access key ID and a secret access key');
  return {
    // The S3 client's own retries are silent, so they would pass for a stall.
    args: ['--option=s3.retries=3'],
    env: {
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      ...(region && { AWS_DEFAULT_REGION: region }),
      ...(caCertificate && { RESTIC_CACERT: fileOf(caCertificate) }),
    },
  };
}

function sftpSettings({ credentials }: RepositoryAccess, fileOf: FileOf): BackendSettings {
  const { knownHosts, sshKey } = credentials ?? {};
  if (!sshKey || !knownHosts)
    throw invalid("an SFTP target requires an SSH key and the server's known_hosts entry");
  // OpenSSH rejects a key with CRLF, or without a final newline.
  const linesOf = (text: string) => fileOf(`${text.replaceAll('\r', '').trim()}\n`);
  const files = [`IdentityFile=${linesOf(sshKey)}`, `UserKnownHostsFile=${linesOf(knownHosts)}`];
  const options = [...SSH_OPTIONS, ...files].map((option) => `-o${option}`);
  const sshLog = fileOf('');
  const args = [`--option=sftp.args=-F /dev/null -E ${sshLog} ${options.join(' ')}`];
  return { args, env: {}, sshLog };
}
