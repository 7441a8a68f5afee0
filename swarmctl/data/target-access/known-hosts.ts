import { createHash, createHmac } from 'node:crypto';
import { type SftpAddress, SSH_PORT } from '../../../common/data/backups/address.ts';

export interface HostKey {
  readonly type: string;
  readonly fingerprint: string;
  readonly isRevoked: boolean;
  /** A known_hosts line that names only this host. */
  readonly line: string;
}

export function knownHostName({ host, port }: SftpAddress): string {
  return port === SSH_PORT ? host : `[${host}]:${port}`;
}

/** The entries of a known_hosts file for one host; the user's other hosts stay on the client. */
export function hostKeysIn(text: string, name: string): HostKey[] {
  return text.split('\n').flatMap((line) => {
    const fields = line.trim().split(/\s+/);
    const marker = fields[0]?.startsWith('@') ? `${fields.shift()} ` : '';
    const [hosts = '', type = '', key] = fields;
    if (!key || hosts.startsWith('#') || !matches(hosts, name)) return [];
    const digest = createHash('sha256').update(key, 'base64').digest('base64');
    return {
      type,
      fingerprint: `SHA256:${digest.replace(/=+$/, '')}`,
      isRevoked: marker === '@revoked ',
      line: `${marker}${name} ${type} ${key}\n`,
    };
  });
}

function matches(hosts: string, name: string): boolean {
  if (hosts.startsWith('|1|')) {
    const [salt = '', hash] = hosts.slice(3).split('|');
    return createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest('base64') === hash;
  }
  const matching = hosts.split(',').filter((pattern) => {
    const escaped = pattern.replace(/^!/, '').replace(/[^\w*?]/g, '\\$&');
    return new RegExp(`^${escaped.replace(/\*+/g, '.*').replaceAll('?', '.')}$`, 'i').test(name);
  });
  return matching.length > 0 && !matching.some((pattern) => pattern.startsWith('!'));
}
