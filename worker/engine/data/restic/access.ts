import { scrypt } from 'node:crypto';
import type { TargetCredentials } from '../../../../proto/gen/swarm/backups.ts';

/** All that opens one repository. A target's spec is the access to its volumes. */
export interface RepositoryAccess {
  readonly address: string;
  readonly password: string;
  readonly credentials?: Partial<TargetCredentials> | undefined;
}

// Existing repositories have a key for these values, so they can never change.
const SALT = 'swarm-ts node password';
const COST = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };

/** The repository with the cluster's state. */
export function clusterAccess(target: RepositoryAccess): RepositoryAccess {
  const { address, credentials, password } = target;
  return { address: `${address}${address.endsWith('/') ? '' : '/'}cluster`, credentials, password };
}

/** What nodes get. The derivation is slow, so that it does not help to guess the user's password. */
export function nodeAccess(target: RepositoryAccess): Promise<RepositoryAccess> {
  const { address, credentials } = target;
  return new Promise((resolve, reject) => {
    scrypt(target.password, SALT, 32, COST, (error, key) =>
      error ? reject(error) : resolve({ address, credentials, password: key.toString('hex') }),
    );
  });
}
