import type { TargetCredentials } from '../../../proto/gen/swarm/backups.ts';

/** Replacing anything shorter would garble the message, and so give the secret away. */
const SECRET_LENGTH_MIN = 6;

interface TargetSecrets {
  readonly password?: string;
  readonly credentials?: Partial<TargetCredentials> | undefined;
}

/** A server's error may quote what it was sent. */
export function redactSecrets(
  text: string,
  { credentials, password = '' }: TargetSecrets = {},
): string {
  const { accessKeyId = '', secretAccessKey = '', sshKey = '' } = credentials ?? {};
  return [password, secretAccessKey, accessKeyId, ...sshKey.split(/\r?\n/)]
    .filter(({ length }) => length >= SECRET_LENGTH_MIN)
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, '[redacted]'), text);
}
