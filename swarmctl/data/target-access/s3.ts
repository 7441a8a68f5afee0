import { join } from 'node:path';
import type { TargetCredentialsObject } from '../../../common/api/data/backups.ts';
import { decodeText, LINE_COMMENTS, PEM } from '../../../common/formats/text-file.ts';
import { CliError } from '../../base/cli-error.ts';
import { homeDirectory } from '../../base/platform/paths.ts';
import { prompt, promptSecret } from '../../options/prompt.ts';
import type { Context } from '../../output/context.ts';
import { pemBlocks } from './pem.ts';
import { readSecretFile } from './secret-file.ts';

export interface S3Flags {
  readonly s3Credentials?: string;
  readonly s3Region?: string;
  readonly cacert?: string;
}

type Settings = Record<string, string | undefined>;

export async function gatherS3(context: Context, flags: S3Flags): Promise<TargetCredentialsObject> {
  const { env } = context;
  const keys = await gatherKeys(context, flags);
  const shell = keysFileOf(context, flags) ? {} : env;
  // Not AWS_CA_BUNDLE, which is usually the client's whole trust store.
  const caFile = flags.cacert ?? env.RESTIC_CACERT;
  return {
    ...keys,
    Region: flags.s3Region ?? (keys.Region || shell.AWS_REGION || shell.AWS_DEFAULT_REGION),
    CACertificate: caFile && (await readSecretFile(context, '--cacert', caFile, parseCertificates)),
  };
}

/** The file with the access key, and what names it. The shell's region and endpoint are for other keys. */
export function keysFileOf(
  { env }: Context,
  { s3Credentials }: S3Flags,
): { source: string; path: string } | undefined {
  if (s3Credentials !== undefined) return { source: '--s3-credentials', path: s3Credentials };
  if (env.AWS_ACCESS_KEY_ID || env.AWS_SECRET_ACCESS_KEY) return undefined;
  if (env.AWS_SHARED_CREDENTIALS_FILE)
    return { source: 'AWS_SHARED_CREDENTIALS_FILE', path: env.AWS_SHARED_CREDENTIALS_FILE };
  // Only on request: the default profile is a personal key, which does not belong on the nodes.
  if (!env.AWS_PROFILE) return undefined;
  return { source: 'AWS_PROFILE', path: join(homeDirectory(env), '.aws/credentials') };
}

async function gatherKeys(context: Context, flags: S3Flags): Promise<TargetCredentialsObject> {
  const { env } = context;
  const file = keysFileOf(context, flags);
  if (file)
    return readSecretFile(context, file.source, file.path, (bytes) =>
      parseS3Keys(bytes, env.AWS_PROFILE),
    );
  if (env.AWS_ACCESS_KEY_ID || env.AWS_SECRET_ACCESS_KEY) return keysOf(env);
  if (!context.input.isTTY || !context.isTerminal) {
    throw new CliError(
      'S3 requires an access key: use --s3-credentials FILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  return keysOf({
    AWS_ACCESS_KEY_ID: await prompt(context, 'Access key ID: '),
    AWS_SECRET_ACCESS_KEY: await promptSecret(context, 'Secret access key: '),
  });
}

/** Reads an env file, or a profile of an AWS credentials file. */
export function parseS3Keys(bytes: Buffer, profile?: string): TargetCredentialsObject {
  const profiles = new Map<string, Settings>();
  let section = '';
  for (const [index, text] of decodeText(bytes, LINE_COMMENTS).split('\n').entries()) {
    const line = text.replace(/("[^"]*"|'[^']*')|(?:^|\s)[#;].*/g, '$1').trim();
    if (line === '') continue;
    const [, header] = /^\[(?:profile )?(.+)\]$/.exec(line) ?? [];
    const [, key, value = ''] = /^(?:export\s+)?(\w+)\s*[=:]\s*(.*)$/.exec(line) ?? [];
    if (header) section = header.trim();
    else if (key) {
      const settings = profiles.get(section) ?? {};
      settings[key.toUpperCase()] = value.replace(/^(["'])(.*)\1$/, '$2');
      profiles.set(section, settings);
    } else throw new CliError(`line ${index + 1} is not NAME=VALUE, as in AWS_ACCESS_KEY_ID=...`);
  }
  if (section === '') return keysOf(profiles.get('') ?? {});
  const wanted = profile || (profiles.size === 1 ? section : 'default');
  const settings = profiles.get(wanted);
  if (!settings) throw new CliError(`it has no profile "${wanted}": select one with AWS_PROFILE`);
  return keysOf(settings);
}

function keysOf(settings: Settings): TargetCredentialsObject {
  if (settings.AWS_SESSION_TOKEN)
    throw new CliError('credentials with AWS_SESSION_TOKEN expire: use a long-term access key');
  const required = (name: string) => {
    const value = settings[name]?.trim();
    if (!value) throw new CliError(`${name} is missing`);
    if (/[^ -~]/.test(value)) throw new CliError(`${name} contains a character that is not ASCII`);
    return value;
  };
  return {
    AccessKeyID: required('AWS_ACCESS_KEY_ID'),
    SecretAccessKey: required('AWS_SECRET_ACCESS_KEY'),
    Region: (settings.AWS_REGION || settings.AWS_DEFAULT_REGION || settings.REGION)?.trim(),
  };
}

function parseCertificates(bytes: Buffer): string {
  const blocks = pemBlocks(decodeText(bytes, PEM)).filter(({ label }) => label === 'CERTIFICATE');
  if (blocks.length === 0) throw new CliError('it contains no PEM certificate');
  return blocks.map(({ text }) => text).join('');
}
