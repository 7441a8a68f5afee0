import { type Command, Option } from 'commander';
import type { TargetAccess, TargetCredentialsObject } from '../../../common/api/data/backups.ts';
import {
  formatAddress,
  parseAddress,
  type TargetAddress,
} from '../../../common/data/backups/address.ts';
import { CliError, withHint } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import { gatherPassword } from './password.ts';
import { gatherS3, keysFileOf, type S3Flags } from './s3.ts';
import { gatherSftp, type SftpFlags } from './sftp.ts';

export type CredentialFlags = S3Flags & SftpFlags;

export interface AccessFlags extends CredentialFlags {
  readonly passwordFile?: string;
}

export const ADDRESS_ARGUMENT = [
  '<address>',
  's3:https://HOST/BUCKET/PATH, s3://BUCKET/PATH, sftp:USER@HOST:/PATH, sftp://USER@HOST:PORT//PATH, or a directory on the nodes',
] as const;

const OPTIONS = {
  s3: [
    new Option('--cacert <file>', 'CA certificates of the S3 server'),
    new Option(
      '--s3-credentials <file>',
      'env file or AWS credentials file with the access key, or - for standard input (default: $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY)',
    ),
    new Option(
      '--s3-region <region>',
      'region of the bucket (default: that in the credentials file; without a file, $AWS_REGION)',
    ),
  ],
  sftp: [
    new Option('--host-key <fingerprint>', "SHA256 fingerprint of the SFTP server's key").conflicts(
      'knownHosts',
    ),
    new Option('--known-hosts <file>', "the SFTP server's keys (default: ~/.ssh/known_hosts)"),
    new Option('--ssh-key <file>', 'private key for SFTP, or - for standard input'),
  ],
};

export function addCredentialOptions(command: Command): Command {
  for (const option of Object.values(OPTIONS).flat()) command.addOption(option);
  return command;
}

/** No option takes a secret as its value: other users can read a process's arguments. */
export function addAccessOptions(command: Command): Command {
  return addCredentialOptions(command).option(
    '--password-file <file>',
    "file with the target's password, or - for standard input (default: $RESTIC_PASSWORD_FILE, $RESTIC_PASSWORD or a prompt)",
  );
}

export function hasCredentialFlags(flags: CredentialFlags): boolean {
  return Object.values(OPTIONS).some((options) => firstSet(options, flags));
}

/** Gathers a target's secrets from files, standard input, the environment or prompts. */
export async function gatherAccess(
  context: Context,
  addressText: string,
  flags: AccessFlags,
  { mayBeNew = false } = {},
): Promise<TargetAccess> {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = context.env;
  const address = withHint(() =>
    parseAddress(addressText, AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL),
  );
  // Either guess could send the backups to the wrong provider.
  if (
    keysFileOf(context, flags) &&
    formatAddress(address) !== formatAddress(parseAddress(addressText))
  ) {
    throw new CliError(
      '$AWS_ENDPOINT_URL does not apply to credentials from a file: write the address as s3:https://HOST/BUCKET/PATH, or unset the variable for AWS',
    );
  }
  const Credentials = await gatherCredentials(context, address, flags);
  const Password = await gatherPassword(context, flags.passwordFile, mayBeNew);
  return { Address: formatAddress(address), Password, Credentials };
}

export async function gatherCredentials(
  context: Context,
  address: TargetAddress,
  flags: CredentialFlags,
): Promise<TargetCredentialsObject> {
  if (Object.values(flags).filter((value) => value === '-').length > 1)
    throw new CliError('only one option can read standard input');
  for (const [kind, options] of Object.entries(OPTIONS)) {
    const stray = kind !== address.kind && firstSet(options, flags);
    if (stray) throw new CliError(`${stray.long} applies only to ${kind.toUpperCase()} targets`);
  }
  if (address.kind === 'directory') return {};
  return address.kind === 's3' ? gatherS3(context, flags) : gatherSftp(context, address, flags);
}

function firstSet(options: readonly Option[], flags: CredentialFlags): Option | undefined {
  return options.find((option) => option.attributeName() in flags);
}
